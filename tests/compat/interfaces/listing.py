"""A listing is a set of facts about public items, one `PATH: FACT` per line."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

# Programs can name all members of the item, in a literal or a pattern, so it cannot get another one.
EXHAUSTIVE = "exhaustive"
# Programs must supply this member: a method of a trait, or a parameter in Python.
REQUIRED = "required"


class Fact(NamedTuple):
    path: str
    says: str

    def __str__(self) -> str:
        return f"{self.path}: {self.says}"

    @property
    def parent(self) -> str:
        return self.path.rpartition("::" if "::" in self.path else ".")[0]

    @property
    def is_member(self) -> bool:
        return self.says == "variant" or self.says.startswith("field ")


def read(file: Path) -> set[Fact]:
    lines = file.read_text(encoding="utf-8").splitlines()
    return {Fact(*line.split(": ", 1)) for line in lines if line and not line.startswith("#")}


def write(file: Path, facts: set[Fact]) -> None:
    file.write_text("".join(f"{fact}\n" for fact in sorted(facts)), encoding="utf-8")


def breaks(release: set[Fact], today: set[Fact]) -> list[str]:
    """What would keep a program that was written against the release from working today."""
    paths = {fact.path for fact in release}
    members = {fact.path for fact in release if fact.is_member}
    widened = {fact for fact in release if fact.says.startswith("accepts '") and (fact.path, "accepts str") in today}
    found = [f"lost {fact}" for fact in release - today - widened if fact.says != REQUIRED]
    for fact in today - release:
        extends = fact.is_member and fact.path not in members and Fact(fact.parent, EXHAUSTIVE) in release
        if extends or (fact.says == REQUIRED and fact.parent in paths):
            found.append(f"new {fact}")
    return sorted(found, key=lambda line: line.split(" ", 1)[::-1])


def read_exceptions(file: Path) -> set[str]:
    """The accepted breaks. Each paragraph gives its reason in comment lines, and then its breaks."""
    accepted: set[str] = set()
    for paragraph in file.read_text(encoding="utf-8").split("\n\n"):
        lines = paragraph.strip().splitlines()
        if lines and not lines[0].startswith("#"):
            raise ValueError(f"{file}: `{lines[0]}` has no reason; expected a line with # above it")
        accepted.update(line for line in lines if not line.startswith("#"))
    return accepted
