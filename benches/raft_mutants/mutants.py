#!/usr/bin/env python3
"""Mechanical mutants of the class `Node` in workloads/maelstrom/raft.py, in two halves.

Without arguments, prints the contents of halves.tsv. With the name of a mutant, prints its program.
"""

import ast
import copy
import hashlib
import sys
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
WORKLOADS = HERE.parents[1] / "workloads" / "maelstrom"
HALVES = ("tuning", "kept-out")

# The comparisons that differ from one in a single case: less, equal or greater.
NEIGHBOURS: dict[type[ast.cmpop], list[type[ast.cmpop]]] = {
    ast.Eq: [ast.LtE, ast.GtE],
    ast.NotEq: [ast.Lt, ast.Gt],
    ast.Lt: [ast.LtE, ast.NotEq],
    ast.Gt: [ast.GtE, ast.NotEq],
    ast.LtE: [ast.Lt, ast.Eq],
    ast.GtE: [ast.Gt, ast.Eq],
}


@dataclass(frozen=True)
class Mutant:
    name: str
    half: str
    change: str
    source: str


class WithoutBugs(ast.NodeTransformer):
    """Removes the branches of `--bug`, whose mutants would be the mistakes that they already stand for."""

    def visit_Compare(self, node: ast.Compare) -> ast.AST:
        if ast.unparse(node.left) == "bug":
            return ast.Constant(isinstance(node.ops[0], ast.NotEq))
        return self.generic_visit(node)

    def visit_Name(self, node: ast.Name) -> ast.AST:
        return ast.Constant(False) if node.id == "is_early" else node

    def visit_Assign(self, node: ast.Assign) -> ast.AST | None:
        return None if ast.unparse(node.targets[0]) == "is_early" else self.generic_visit(node)

    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:
        self.generic_visit(node)
        return node.left if is_constant(node.right, False) else node

    def visit_BoolOp(self, node: ast.BoolOp) -> ast.AST:
        self.generic_visit(node)
        decisive = isinstance(node.op, ast.Or)
        if any(is_constant(value, decisive) for value in node.values):
            return ast.Constant(decisive)
        rest = [value for value in node.values if not is_constant(value, not decisive)]
        return joined(node.op, rest) if rest else ast.Constant(not decisive)

    def visit_If(self, node: ast.If) -> ast.AST | list[ast.stmt]:
        self.generic_visit(node)
        if isinstance(node.test, ast.Constant):
            return node.body if node.test.value else node.orelse
        return node


def is_constant(node: ast.AST, value: bool) -> bool:
    return isinstance(node, ast.Constant) and node.value is value


def joined(operator: ast.boolop, values: list[ast.expr]) -> ast.expr:
    return values[0] if len(values) == 1 else ast.BoolOp(operator, values)


def changes(node: ast.AST) -> Iterator[tuple[ast.AST, ast.AST]]:
    """The mistakes that can be made at a node: a part of the tree, and what replaces it."""
    match node:
        # A condition is dropped.
        case ast.BoolOp(operator, values):
            for value in values:
                yield node, joined(operator, [other for other in values if other is not value])
        case ast.If(test) | ast.IfExp(test) | ast.match_case(guard=ast.expr() as test):
            if not isinstance(test, ast.BoolOp):
                yield test, ast.Constant(True)
            yield test, ast.Constant(False)
        # A comparison is changed. Names have no order.
        case ast.Compare(left, [comparison], [right]):
            if "self.name" not in ast.unparse(node) and not isinstance(right, ast.Constant):
                for other in NEIGHBOURS.get(type(comparison), []):
                    yield node, ast.Compare(left, [other()], [right])
        # A bound is dropped.
        case ast.Call(ast.Name("min" | "max"), arguments):
            for argument in arguments:
                yield node, argument
        # A change of state is forgotten, in memory or on disk.
        case ast.Assign([target]) | ast.AugAssign(target) if ast.unparse(target).lstrip("(").startswith("self."):
            yield node, ast.Pass()
        case ast.Expr(ast.Call(ast.Attribute(attr="keep" | "enter" | "add" | "append"))):
            yield node, ast.Pass()


def correct() -> ast.Module:
    """The program without the branches of `--bug`."""
    module = ast.parse((WORKLOADS / "raft.py").read_text())
    WithoutBugs().visit(node_class(module))
    return ast.parse(ast.unparse(module))


def node_class(module: ast.Module) -> ast.ClassDef:
    return next(node for node in module.body if isinstance(node, ast.ClassDef))


def generate() -> list[Mutant]:
    """All mutants, in the order of the methods. In the order of their hashes, they take turns among the halves."""
    module = correct()
    found: dict[str, tuple[str, str]] = {}
    numbers: Counter[str] = Counter()
    for method in node_class(module).body:
        if not isinstance(method, ast.FunctionDef) or method.name == "__init__":
            continue
        for old, new in (change for node in ast.walk(method) for change in changes(node)):
            # A copy takes whatever its memo has for an object.
            source = ast.unparse(copy.deepcopy(module, {id(old): new})) + "\n"
            if all(source != other for _, other in found.values()):
                numbers[method.name] += 1
                found[f"{method.name}-{numbers[method.name]}"] = (f"{ast.unparse(old)} → {ast.unparse(new)}", source)
    order = sorted(found, key=lambda name: hashlib.sha256(name.encode()).digest())
    return [Mutant(name, HALVES[order.index(name) % 2], *found[name]) for name in found]


def listing(mutants: list[Mutant]) -> str:
    return "".join(f"{mutant.name}\t{mutant.half}\t{mutant.change}\n" for mutant in mutants)


def fixed() -> list[Mutant]:
    """All mutants, provided that they are still those whose halves were fixed."""
    mutants = generate()
    if listing(mutants) != (HERE / "halves.tsv").read_text():
        sys.exit("the mutants differ from halves.tsv; if raft.py has changed, list and label them again")
    return mutants


if __name__ == "__main__":
    if len(sys.argv) == 1:
        print(listing(generate()), end="")
    else:
        sources = {mutant.name: mutant.source for mutant in fixed()}
        print(sources.get(sys.argv[1]) or sys.exit(f"{sys.argv[1]} is not in halves.tsv"), end="")
