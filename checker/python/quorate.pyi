"""Checks client histories for linearizability, with a proof for every verdict.

>>> import quorate
>>> result = quorate.check("history.jsonl")
>>> result.verdict
'invalid'
>>> print(next(key for key in result.keys if not key.valid))
stale-read on key "x": a read missed a write that had completed before it began
...
"""

from collections.abc import Iterable, Mapping
from os import PathLike
from typing import Any, Literal, Protocol, Union, final

__all__ = ["KeyResult", "QuorateError", "Result", "check", "merge", "verify"]

_Verdict = Literal["valid", "invalid", "unknown"]

class _Polars(Protocol):
    def to_dicts(self) -> list[dict[str, Any]]: ...

class _Arrow(Protocol):
    def to_pylist(self) -> list[dict[str, Any]]: ...

class _Pandas(Protocol):
    def to_dict(self, orient: Any) -> Any: ...

# A file in any supported format, or a table with one event per row and the fields of history.jsonl,
# in real-time order.
_Source = Union[str, PathLike[str], Iterable[Mapping[str, Any]], _Polars, _Arrow, _Pandas]

class QuorateError(ValueError):
    """An error in a history, an option or a certificate: its location, cause and valid values."""

@final
class KeyResult:
    """The result for one key: plain data that can be pickled. `print` shows the explanation."""

    def __new__(cls, state: str) -> KeyResult:
        """For pickle."""

    @property
    def key(self) -> Any:
        """The key; None if the history has no keys."""

    @property
    def verdict(self) -> _Verdict: ...
    @property
    def valid(self) -> bool | None:
        """The verdict; None if it is unknown."""

    @property
    def op_count(self) -> int:
        """Number of operations on the key."""

    @property
    def engine(self) -> str:
        """The algorithm that decided, such as zones, chains, depth-first or breadth-first."""

    @property
    def why(self) -> str:
        """The reason for choosing this engine."""

    @property
    def anomaly(self) -> str | None:
        """The kind of violation, such as stale-read."""

    @property
    def title(self) -> str | None:
        """A one-line summary of the violation."""

    @property
    def story(self) -> list[str] | None:
        """An explanation of the violation, one or two sentences per line."""

    @property
    def timeline(self) -> str | None:
        """The operations of the violation over time."""

    @property
    def conditions(self) -> dict[str, dict[str, Any]] | None:
        """With condition="all": each consistency model by name, the strongest first, with "verdict",
        and with "story" and "timeline" if it is violated, or "why" it is undecided."""

    @property
    def staleness(self) -> dict[str, Any] | None:
        """With condition="all": the staleness of reads, or "why" it is undefined."""

    def to_dict(self) -> dict[str, Any]:
        """All data, in the format of `quorate check --json`."""

@final
class Result:
    """The result for a history: plain data that can be pickled."""

    def __new__(cls, state: str) -> Result:
        """For pickle."""

    @property
    def verdict(self) -> _Verdict:
        """The worst verdict of all keys. A caveat may make it unknown."""

    @property
    def caveat(self) -> str | None:
        """Why the history could not have shown every violation, if so."""

    @property
    def valid(self) -> bool | None:
        """The verdict; None if it is unknown."""

    @property
    def keys(self) -> tuple[KeyResult, ...]:
        """One result per key, in the order of the history."""

    @property
    def op_count(self) -> int:
        """Number of operations in the history."""

    @property
    def truncated_at_line(self) -> int | None:
        """The line of the event within which the file ends; earlier events were checked."""

    @property
    def conditions(self) -> dict[str, _Verdict] | None:
        """With condition="all": the worst verdict of all keys for each consistency model."""

    def certificate(self) -> str:
        """The proofs as JSON, for `quorate.verify` and for `quorate verify` on the command line.

        Raises QuorateError for a merged result: each partition has its own.
        """

    def to_dict(self) -> dict[str, Any]:
        """All data except the certificate, in the format of `quorate check --json`."""

def check(
    source: _Source,
    *,
    model: str | None = None,
    initial: Any = None,
    failed_cas: Literal["ignore", "mismatch"] = "ignore",
    nil_read: Literal["value", "any"] = "value",
    allow_internal_anomalies: bool = False,
    version_order: str | None = None,
    key_order: Literal["sequential", "linearizable"] | None = None,
    budget: str | None = None,
    condition: Literal["linearizable", "all"] = "linearizable",
) -> Result:
    """Checks a history.

    The options are those of `quorate check`. Raises QuorateError, with line and field, if the input
    is not a valid history (table rows count as lines, from 1), and OSError if it cannot be opened.

    >>> rows = [
    ...     {"process": 0, "type": "invoke", "f": "write", "key": "x", "value": 1},
    ...     {"process": 0, "type": "ok", "f": "write", "key": "x", "value": 1},
    ...     {"process": 1, "type": "invoke", "f": "read", "key": "x", "value": None},
    ...     {"process": 1, "type": "ok", "f": "read", "key": "x", "value": None},
    ... ]
    >>> quorate.check(rows)
    <quorate.Result invalid: 1 of 1 keys invalid, 2 operations>
    """

def verify(source: _Source, certificate: str) -> _Verdict:
    """Verifies a certificate against its history, and returns the verdict that it proves.

    Raises QuorateError if the certificate is invalid.

    >>> quorate.verify("history.jsonl", quorate.check("history.jsonl").certificate())
    'valid'
    """

def merge(results: Iterable[Result]) -> Result:
    """Merges the results of partitions. The overall verdict is the worst one.

    A history is linearizable if and only if the history of each key is (Herlihy and Wing, 1990), so
    partitions by key can be checked separately. Raises QuorateError if a key is in two partitions.

    >>> quorate.merge(quorate.check(rows) for rows in partitions).verdict
    'valid'
    """
