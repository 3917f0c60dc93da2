"""Fails if a filter in nextest's configuration names no test. Reads the JSON of `cargo nextest list`."""

import json
import re
import sys
from pathlib import Path


def main() -> None:
    config = Path(sys.argv[1])
    suites = json.load(sys.stdin)["rust-suites"].values()
    tests = [name for suite in suites for name in suite["testcases"]]
    patterns = re.findall(r"\btest\(([^)]+)\)", config.read_text(encoding="utf-8"))
    stale = [pattern for pattern in patterns if not any(pattern in name for name in tests)]
    if stale:
        sys.exit(f"{config}: no test has any of these in its name: {', '.join(stale)}")
    print(f"{config}: each of {len(patterns)} filters names a test")


if __name__ == "__main__":
    main()
