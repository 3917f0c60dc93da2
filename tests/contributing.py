"""Applies the diffs in CONTRIBUTING.md to the project in the current directory. Their hunks have no line numbers."""

import re
from pathlib import Path


def apply_hunk(text: str, hunk: str, path: Path) -> str:
    lines = hunk.splitlines(keepends=True)
    old = "".join(line[1:] for line in lines if line[0] in " -")
    new = "".join(line[1:] for line in lines if line[0] in " +")
    if text.count(old) != 1:
        message = f"{path} has these lines {text.count(old)} times; expected once:\n{old}"
        raise SystemExit(message)
    return text.replace(old, new)


def main() -> None:
    page = Path("CONTRIBUTING.md").read_text(encoding="utf-8")
    for diff in re.findall(r"^```diff\n(.*?)^```$", page, re.MULTILINE | re.DOTALL):
        _, *parts = re.split(r"^--- .*\n\+\+\+ b/(.*)\n", diff, flags=re.MULTILINE)
        for name, hunks in zip(parts[::2], parts[1::2], strict=True):
            path = Path(name)
            text = path.read_text(encoding="utf-8") if path.exists() else ""
            for hunk in filter(None, hunks.split("@@\n")):
                text = apply_hunk(text, hunk, path)
            path.parent.mkdir(exist_ok=True)
            path.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
