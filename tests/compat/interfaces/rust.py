"""Lists the public items of Rust crates from rustdoc's JSON.

Items are known by the paths that programs can write, not by the files that define them. So an item may move, or get
another name, as long as a `pub use` or a type alias stays at its old path.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import subprocess
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from .listing import EXHAUSTIVE, REQUIRED, Fact
from .signatures import Json, Signatures, tagged

# A crate, and the id of an item in its JSON.
Key = tuple[str, int]

# Programs only use these through what `quorate` exports of them.
INTERNAL_CRATES = {
    f"quorate_{name}" for name in ("drivers", "harness", "knowledge", "nodes", "output", "platform", "runs")
}

# Traits that the compiler implements, but that stable Rust cannot name or that programs hardly rely on.
IGNORED_TRAITS = {"Freeze", "RefUnwindSafe", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin", "UnwindSafe"}


def document(root: Path) -> dict[str, Json]:
    """The JSON of every library of the workspace, with hidden items."""
    described = ["cargo", "metadata", "--no-deps", "--format-version=1"]
    metadata = json.loads(subprocess.run(described, cwd=root, check=True, stdout=subprocess.PIPE).stdout)
    targets = [target for package in metadata["packages"] for target in package["targets"]]
    names = [target["name"] for target in targets if "lib" in target["kind"] and target["doc"]]
    with tempfile.TemporaryDirectory() as directory:
        # Only rustdoc may see RUSTC_BOOTSTRAP: build scripts watch it, and all dependencies would be compiled again.
        rustdoc = Path(directory, "rustdoc")
        real = shlex.quote(os.environ.get("RUSTDOC", "rustdoc"))
        rustdoc.write_text(f'#!/bin/sh\nRUSTC_BOOTSTRAP=1 exec {real} "$@"\n')
        rustdoc.chmod(0o755)
        flags = "-Z unstable-options --output-format json --document-hidden-items --cap-lints allow"
        environment = {**os.environ, "RUSTDOC": str(rustdoc), "RUSTDOCFLAGS": flags}
        files = {name: Path(metadata["target_directory"], "doc", f"{name}.json") for name in names}
        for name, file in files.items():
            file.unlink(missing_ok=True)
            # Cargo runs rustdoc only if this page is missing or the source has changed.
            (file.parent / name / "index.html").unlink(missing_ok=True)
        command = ["cargo", "doc", "--quiet", "--workspace", "--no-deps", "--lib", "--all-features"]
        subprocess.run(command, cwd=root, env=environment, check=True)
    return {name: json.loads(file.read_bytes()) for name, file in files.items()}


def foreign(path: list[str]) -> str:
    """The name of another project's item, without the private modules, which change between its versions."""
    if path[0] in ("std", "core", "alloc"):
        return f"{path[1]}::{path[-1]}" if path[1] in ("io", "fmt") else path[-1]
    return f"{path[0].removesuffix('_core')}::{path[-1]}"


class Crates:
    """An item with several paths is listed under one of them, if possible one of the `known` paths of a release."""

    def __init__(self, documents: dict[str, Json], known: set[str]) -> None:
        self.documents = documents
        self.defined: dict[tuple[str, ...], Key] = {
            (summary["kind"], *summary["path"]): (crate, int(number))
            for crate, content in documents.items()
            for number, summary in content["paths"].items()
            if summary["crate_id"] == 0
        }
        self.paths: dict[Key, list[str]] = defaultdict(list)
        self.known = known
        for crate, content in documents.items():
            if crate not in INTERNAL_CRATES:
                self.export((crate, content["root"]), crate, ())
        for key, paths in self.paths.items():
            name = f"::{self.item(key)['name']}" if self.item(key) else ""
            paths.sort(key=lambda path: (path not in known, not path.endswith(name), path.count("::"), path))
        self.open = list(self.paths)
        self.exported = set(self.paths)
        self.implemented_above = self.find_implementations_above()

    def find_implementations_above(self) -> dict[Key, list[tuple[str, Json]]]:
        """The implementations that name a type of a lower crate, which rustdoc does not list with that type."""
        found: dict[Key, list[tuple[str, Json]]] = defaultdict(list)
        for crate, content in self.documents.items():
            blocks = [item["inner"]["impl"] for item in content["index"].values() if "impl" in item["inner"]]
            for block in filter(lambda block: block["trait"], blocks):
                arguments = (block["trait"]["args"] or {}).get("angle_bracketed", {"args": []})["args"]
                types = [block["for"], *(argument["type"] for argument in arguments if "type" in argument)]
                paths = [named["resolved_path"] for named in types if "resolved_path" in named]
                for key in {self.resolve(crate, path["id"]) for path in paths}:
                    if key[0] != crate and key[0] in INTERNAL_CRATES:
                        found[key].append((crate, block))
        return found

    def resolve(self, crate: str, number: int) -> Key:
        """The definition of an item, which may be in another of our crates."""
        summary = self.documents[crate]["paths"].get(str(number))
        key = (crate, number)
        if summary and summary["crate_id"] != 0:
            key = self.defined.get((summary["kind"], *summary["path"]), key)
        alias = (self.item(key) or {"inner": {}})["inner"].get("type_alias")
        target = alias and alias["type"].get("resolved_path")
        if target:
            # An alias that passes on its parameters is just another name.
            signatures = Signatures(str)
            renamed = self.resolve(key[0], target["id"])
            if self.item(renamed) and signatures.arguments(target["args"]) == signatures.generics(alias["generics"])[0]:
                return renamed
        return key

    def item(self, key: Key) -> Json:
        item = self.documents[key[0]]["index"].get(str(key[1]))
        return item if item and item["crate_id"] == 0 else None

    def items(self, crate: str, numbers: list[int | None]) -> list[Json]:
        return [item for number in numbers if number is not None and (item := self.item((crate, number)))]

    def members(self, module: Key) -> list[tuple[str, Key]]:
        crate = module[0]
        named: list[tuple[str, Key]] = []
        globbed: list[tuple[str, Key]] = []
        for item in self.items(crate, self.item(module)["inner"]["module"]["items"]):
            used = item["inner"].get("use")
            if used and used["is_glob"]:
                globbed += self.members(self.resolve(crate, used["id"]))
            elif used:
                named.append((used["name"], self.resolve(crate, used["id"])))
            elif item["name"]:
                named.append((item["name"], self.resolve(crate, item["id"])))
        # A name hides the same one from a glob, unless only one of the two is a value.
        taken = {(name, self.is_value(key)) for name, key in named}
        return named + [(name, key) for name, key in globbed if (name, self.is_value(key)) not in taken]

    def is_value(self, key: Key) -> bool:
        item = self.item(key)
        return bool(item) and tagged(item["inner"])[0] in ("function", "constant")

    def export(self, key: Key, path: str, above: tuple[Key, ...]) -> None:
        item = self.item(key)
        if not item or "module" not in item["inner"]:
            self.paths[key].append(path)
        elif key not in above:
            for name, member in self.members(key):
                self.export(member, f"{path}::{name}", (*above, key))

    def name(self, crate: str, number: int) -> str:
        key = self.resolve(crate, number)
        item = self.item(key)
        if not item:
            summary = self.documents[crate]["paths"].get(str(number))
            return foreign(summary["path"]) if summary else "(private)"
        if key not in self.paths:
            # No program can name this type, but one can get a value of it, and use its members.
            self.paths[key] = [f"{'quorate' if key[0] in INTERNAL_CRATES else key[0]}::_::{item['name']}"]
            self.open.append(key)
        return self.paths[key][0]

    def facts(self) -> set[Fact]:
        facts: set[Fact] = set()
        while self.open:
            key = self.open.pop()
            name, item = self.name(*key), self.item(key)
            # What matters of functions and constants is their type, not whether two paths lead to the same one.
            for path in self.paths[key]:
                if item and (self.is_value(key) or path == name):
                    facts.update(self.describe(key[0], item, path))
                else:
                    facts.add(Fact(path, f"is {name}"))
        return facts

    def is_internal(self, key: Key) -> bool:
        return key[0] in INTERNAL_CRATES and bool(self.item(key)) and key not in self.exported

    def offered(self, crate: str, members: list[Json], path: str) -> list[Json]:
        """Leaves out the fields and methods that are only public for Quorate's other crates."""
        return [
            member
            for member in members
            if crate not in INTERNAL_CRATES
            or "doc(hidden)" not in str(member["attrs"])
            or member["deprecation"]
            or f"{path}::{member['name']}" in self.known
        ]

    def describe(self, crate: str, item: Json, path: str) -> Iterator[Fact]:
        write = Signatures(partial(self.name, crate))
        kind, inner = tagged(item["inner"])
        is_exhaustive = not any(mark in item["attrs"] for mark in ("non_exhaustive", "#[non_exhaustive]"))
        members: list[Json] = []
        if kind == "function":
            yield Fact(path, write.function(inner))
            if inner["header"]["is_const"]:
                yield Fact(path, "const")
        elif kind in ("constant", "assoc_const", "static"):
            yield Fact(path, f"{'static' if kind == 'static' else 'const'} {write.type(inner['type'])}")
        elif kind == "struct_field":
            yield Fact(path, f"field {write.type(inner)}")
        elif kind in ("type_alias", "assoc_type"):
            parameters, clause = write.generics(inner["generics"])
            bounds = f": {write.bounds(inner['bounds'])}" if inner.get("bounds") else ""
            value = f" = {write.type(inner['type'])}" if inner["type"] else ""
            yield Fact(path, f"type{parameters}{bounds}{value}{clause}")
        elif kind in ("struct", "variant"):
            shape, content = tagged(inner["kind"])
            fields = content["fields"] if isinstance(content, dict) else content or []
            members = self.offered(crate, self.items(crate, fields), path)
            is_public = len(members) == len(fields) and not (
                isinstance(content, dict) and content["has_stripped_fields"]
            )
            yield Fact(path, kind + ("".join(write.generics(inner["generics"])) if kind == "struct" else ""))
            if is_exhaustive and is_public:
                yield Fact(path, EXHAUSTIVE)
                if not isinstance(content, dict):
                    yield Fact(path, "tuple" if shape == "tuple" else "unit")
        elif kind == "enum":
            members = self.items(crate, inner["variants"])
            yield Fact(path, "enum" + "".join(write.generics(inner["generics"])))
            if is_exhaustive:
                yield Fact(path, EXHAUSTIVE)
        elif kind == "trait":
            members = self.items(crate, inner["items"])
            parameters, clause = write.generics(inner["generics"])
            yield Fact(
                path, f"trait{parameters}{': ' if inner['bounds'] else ''}{write.bounds(inner['bounds'])}{clause}"
            )
            if inner["is_dyn_compatible"]:
                yield Fact(path, "dyn compatible")
            for member in members:
                member_kind, content = tagged(member["inner"])
                default = {"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[member_kind]
                if not content[default]:
                    yield Fact(f"{path}::{member['name']}", REQUIRED)
        else:
            yield Fact(path, kind)
        for member in members:
            yield from self.describe(crate, member, f"{path}::{member['name']}")
        if kind in ("struct", "enum", "trait"):
            for block in self.items(crate, inner["implementations" if kind == "trait" else "impls"]):
                yield from self.implemented(crate, block["inner"]["impl"], path, is_trait=kind == "trait")
            for above, block in self.implemented_above[crate, item["id"]]:
                yield from self.implemented(above, block, path, is_trait=False)

    def implemented(self, crate: str, block: Json, path: str, *, is_trait: bool) -> Iterator[Fact]:
        write = Signatures(partial(self.name, crate))
        members = self.items(crate, block["items"])
        if block["blanket_impl"] or block["is_negative"]:
            return
        if not block["trait"]:
            clause = write.generics(block["generics"])[1]
            for member in self.offered(crate, members, path):
                for fact in self.describe(crate, member, f"{path}::{member['name']}"):
                    yield Fact(fact.path, fact.says + (f" in impl{clause}" if clause else ""))
            return
        named = (block["trait"], block["for"].get("resolved_path"))
        sides = [self.resolve(crate, side["id"]) for side in named if side]
        if any(self.is_internal(side) and path not in self.paths.get(side, []) for side in sides):
            return
        trait, target = write.path(block["trait"]), write.type(block["for"])
        # The implementations for our own types are listed with these types.
        own = "resolved_path" in block["for"] and self.item(self.resolve(crate, block["for"]["resolved_path"]["id"]))
        if trait in IGNORED_TRAITS or (is_trait and own):
            return
        # The bounds of automatic implementations depend on the compiler's version.
        clause = "" if block["is_synthetic"] else write.generics(block["generics"])[1]
        types = [(member["name"], member["inner"].get("assoc_type")) for member in members]
        values = "".join(sorted(f", {name} = {write.type(inner['type'])}" for name, inner in types if inner))
        yield Fact(path, f"impl {trait}{'' if target == path else f' for {target}'}{values}{clause}")


def listing(documents: dict[str, Json], release: set[Fact]) -> set[Fact]:
    """The facts about the crates, with the names of types that the release has."""
    known = {fact.path for fact in release if not fact.says.startswith("is ")}
    known.update(path for fact in release for path in re.findall(r"\w+(?:::\w+)+", fact.says))
    return Crates(documents, known).facts()
