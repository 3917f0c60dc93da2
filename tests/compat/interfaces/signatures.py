"""Writes the types of rustdoc's JSON in Rust's syntax."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

Json = Any


def tagged(value: Json) -> tuple[str, Json]:
    """The variant of an enum, and its content."""
    if isinstance(value, str):
        return value, None
    ((tag, content),) = value.items()
    return tag, content


def angled(parts: Iterable[str]) -> str:
    text = ", ".join(parts)
    return f"<{text}>" if text else ""


class Signatures:
    """`name` gives the path of an item by its id. Names of parameters are left out: callers do not depend on them."""

    def __init__(self, name: Callable[[Json], str]) -> None:
        self.name = name

    def type(self, value: Json) -> str:
        tag, inner = tagged(value)
        if tag == "resolved_path":
            return self.path(inner)
        if tag in ("generic", "primitive"):
            return str(inner)
        if tag == "tuple":
            return f"({', '.join(map(self.type, inner))}{',' if len(inner) == 1 else ''})"
        if tag == "slice":
            return f"[{self.type(inner)}]"
        if tag == "array":
            return f"[{self.type(inner['type'])}; {inner['len']}]"
        if tag == "borrowed_ref":
            lifetime = f"{inner['lifetime']} " if inner["lifetime"] not in (None, "'_") else ""
            return f"&{lifetime}{'mut ' if inner['is_mutable'] else ''}{self.type(inner['type'])}"
        if tag == "raw_pointer":
            return f"*{'mut' if inner['is_mutable'] else 'const'} {self.type(inner['type'])}"
        if tag == "impl_trait":
            return f"impl {self.bounds(inner)}"
        if tag == "dyn_trait":
            traits = sorted(self.path(bound["trait"]) for bound in inner["traits"])
            return "dyn " + " + ".join(traits + ([inner["lifetime"]] if inner["lifetime"] else []))
        if tag == "function_pointer":
            return f"fn{self.call(inner['sig'])}"
        if tag == "qualified_path":
            return f"{self.type(inner['self_type'])}::{inner['name']}{self.arguments(inner['args'])}"
        raise ValueError(f"rustdoc describes a type as `{tag}`, which {__file__} does not know")

    def path(self, path: Json) -> str:
        return self.name(path["id"]) + self.arguments(path["args"])

    def arguments(self, arguments: Json) -> str:
        if not arguments:
            return ""
        tag, inner = tagged(arguments)
        if tag == "parenthesized":
            return f"({', '.join(map(self.type, inner['inputs']))}){self.output(inner['output'])}"
        parts = [self.term(argument) for argument in inner["args"]]
        for constraint in inner["constraints"]:
            kind, binding = tagged(constraint["binding"])
            value = f" = {self.term(binding)}" if kind == "equality" else f": {self.bounds(binding)}"
            parts.append(constraint["name"] + value)
        return angled(part for part in parts if part != "'_")

    def term(self, term: Json) -> str:
        tag, inner = tagged(term)
        return self.type(inner) if tag == "type" else str(inner if tag == "lifetime" else inner["expr"])

    def bounds(self, bounds: Json) -> str:
        def bound(tag: str, inner: Json) -> str:
            if tag == "trait_bound":
                return ("?" if inner["modifier"] == "maybe" else "") + self.path(inner["trait"])
            return str(inner) if tag == "outlives" else f"use<{', '.join(tagged(used)[1] for used in inner)}>"

        return " + ".join(sorted(bound(*tagged(each)) for each in bounds))

    def generics(self, generics: Json) -> tuple[str, str]:
        """The parameters, and a where clause with all bounds, wherever they were written."""
        names, clauses = [], []
        for parameter in generics["params"]:
            name, (kind, inner) = parameter["name"], tagged(parameter["kind"])
            if kind == "const":
                names.append(f"const {name}: {self.type(inner['type'])}")
            elif kind == "lifetime":
                names.append(name)
                clauses += [f"{name}: {other}" for other in inner["outlives"]]
            elif not inner["is_synthetic"]:
                names.append(name + (f" = {self.type(inner['default'])}" if inner["default"] else ""))
                clauses += [f"{name}: {self.bounds([bound])}" for bound in inner["bounds"]]
        for kind, inner in map(tagged, generics["where_predicates"]):
            if kind == "bound_predicate":
                clauses += [f"{self.type(inner['type'])}: {self.bounds([bound])}" for bound in inner["bounds"]]
            else:
                clauses += [f"{inner['lifetime']}: {other}" for other in inner["outlives"]]
        return angled(names), f" where {', '.join(sorted(clauses))}" if clauses else ""

    def output(self, output: Json) -> str:
        return f" -> {self.type(output)}" if output else ""

    def call(self, signature: Json) -> str:
        inputs = (("self: " if name == "self" else "") + self.type(value) for name, value in signature["inputs"])
        return f"({', '.join(inputs)}){self.output(signature['output'])}"

    def function(self, function: Json) -> str:
        parameters, clause = self.generics(function["generics"])
        header = "".join(f"{word} " for word in ("async", "unsafe") if function["header"][f"is_{word}"])
        return f"{header}fn{parameters}{self.call(function['sig'])}{clause}"
