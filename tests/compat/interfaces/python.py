"""Lists the public names of the Python module from its stub. The tests of the module check the built one."""

from __future__ import annotations

import ast
from collections.abc import Iterator

from .listing import REQUIRED, Fact


def listing(stub: str, module: str) -> set[Fact]:
    tree = ast.parse(stub)
    assigned = (node for node in tree.body if isinstance(node, ast.Assign))
    aliases = {ast.unparse(node.targets[0]): node.value for node in assigned}
    return set(describe(tree.body, module, aliases))


def alternatives(annotation: ast.expr | None, aliases: dict[str, ast.expr]) -> list[str]:
    """The members of a union, and the values of a literal type."""
    if annotation is None:
        return ["Any"]
    if isinstance(annotation, ast.Name) and annotation.id in aliases:
        return alternatives(aliases[annotation.id], aliases)
    if isinstance(annotation, ast.BinOp):
        parts = [annotation.left, annotation.right]
    elif isinstance(annotation, ast.Subscript) and ast.unparse(annotation.value) in ("Literal", "Union"):
        parts = annotation.slice.elts if isinstance(annotation.slice, ast.Tuple) else [annotation.slice]
    else:
        return [ast.unparse(annotation)]
    return [alternative for part in parts for alternative in alternatives(part, aliases)]


def describe(body: list[ast.stmt], parent: str, aliases: dict[str, ast.expr]) -> Iterator[Fact]:
    for node in body:
        if isinstance(node, ast.AnnAssign):
            name = ast.unparse(node.target)
        elif isinstance(node, (ast.ClassDef, ast.FunctionDef)):
            name = node.name
        else:
            continue
        if name.startswith("_") and not name.endswith("__"):
            continue
        path = f"{parent}.{name}"
        if isinstance(node, ast.AnnAssign):
            yield Fact(path, f"attribute {' | '.join(sorted(alternatives(node.annotation, aliases)))}")
        elif isinstance(node, ast.ClassDef):
            yield Fact(path, "class")
            yield from (Fact(path, f"inherits {ast.unparse(base)}") for base in node.bases)
            yield from describe(node.body, path, aliases)
        else:
            result = " | ".join(sorted(alternatives(node.returns, aliases)))
            if "property" in map(ast.unparse, node.decorator_list):
                yield Fact(path, f"attribute {result}")
            else:
                yield Fact(path, f"function -> {result}")
                yield from parameters(node.args, path, aliases)


def parameters(arguments: ast.arguments, function: str, aliases: dict[str, ast.expr]) -> Iterator[Fact]:
    positional = [each for each in arguments.posonlyargs + arguments.args if each.arg not in ("self", "cls")]
    defaults = [*[None] * (len(positional) - len(arguments.defaults)), *arguments.defaults, *arguments.kw_defaults]
    for position, (parameter, default) in enumerate(zip(positional + arguments.kwonlyargs, defaults, strict=True)):
        path = f"{function}.{parameter.arg}"
        if parameter in positional:
            yield Fact(path, f"position {position}")
        if parameter not in arguments.posonlyargs:
            yield Fact(path, "keyword")
        yield Fact(path, f"default {ast.unparse(default)}" if default else REQUIRED)
        # One fact for each, so that a parameter may come to accept more.
        yield from (Fact(path, f"accepts {each}") for each in alternatives(parameter.annotation, aliases))
