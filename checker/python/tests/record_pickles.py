"""Pickles results of the installed module as those of a release: `python record_pickles.py RELEASE`.

Beside each result is what was checked, and all that the module showed of the result, as plain data.
"""

import pickle
import sys
from pathlib import Path

import quorate

from histories import event, operation, written_and_read

PICKLES = Path(__file__).with_name("pickles")


def shown(result):
    """The value of every attribute, and of every method."""
    values = {}
    for name in dir(result):
        if name.startswith("_"):
            continue
        value = getattr(result, name)
        if name == "keys":
            value = [shown(key) for key in value]
        elif callable(value):
            try:
                value = value()
            except quorate.QuorateError:
                value = None
        values[name] = value
    return values


def one_after_another(*calls):
    """Each call is a function, its argument and its result."""
    return [
        event(process, kind, f, value, None)
        for process, (f, argument, result) in enumerate(calls)
        for kind, value in (("invoke", argument), ("ok", result))
    ]


def concurrent_writes(count):
    """Repeated values, and then reads that need more writes of them than there are: only a search can tell."""
    rows = [event(process, kind, "write", process % 3) for kind in ("invoke", "info") for process in range(count)]
    return rows + [row for value in range(count + 1) for row in operation(count, "read", value % 3)]


def cases():
    """Histories with their options, by name."""
    every = {"condition": "all"}
    appends = ("append", 1, 1), ("append", 2, 2), ("read", None, [2, 1])
    transactions = ("txn", [["append", 1, 1]], [["append", 1, 1]]), ("txn", [["r", 1, None]], [["r", 1, []]])
    return {
        "valid": (written_and_read(1, "a") + written_and_read(1, "b"), {}),
        "stale": (written_and_read(None, "c") + written_and_read(1, "d"), every),
        "unwritten": (written_and_read(7), every),
        "initial": (operation(0, "read", 5) + written_and_read(1), {"initial": 5, "failed_cas": "mismatch"}),
        "any": (written_and_read(None) + operation(1, "read", 1), {"nil_read": "any"}),
        "searched": (concurrent_writes(18), {}),
        "out of budget": (concurrent_writes(18), {"budget": "100"}),
        "list": (one_after_another(*appends), {}),
        "mutex": (one_after_another(("acquire", None, None), ("acquire", None, None)), {"model": "mutex"}),
        "transactions": (one_after_another(*transactions), every),
    }


def record(release):
    entries = {
        name: {"rows": rows, "options": options, "result": quorate.check(rows, **options)}
        for name, (rows, options) in cases().items()
    }
    entries["merged"] = {"result": quorate.merge([entries["valid"]["result"], entries["stale"]["result"]])}
    for entry in entries.values():
        entry.update(shown=shown(entry["result"]), keys=entry["result"].keys)
    PICKLES.mkdir(exist_ok=True)
    # An existing file stands for what users have.
    with (PICKLES / f"{release}.pickle").open("xb") as file:
        pickle.dump(entries, file, protocol=4)


if __name__ == "__main__":
    record(*sys.argv[1:])
