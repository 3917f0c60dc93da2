"""What earlier releases pickled loads whole."""

import json
import pickle

import pytest
import quorate
from record_pickles import PICKLES, cases, shown

from histories import written_and_read

RELEASES = sorted(file.stem for file in PICKLES.glob("*.pickle"))
RENAMED = {"phantom-value": "unwritten-value", "frontier": "breadth-first", "append-list": "append-only-list"}


def pickled(release):
    return pickle.loads((PICKLES / f"{release}.pickle").read_bytes())


def in_todays_names(value):
    if isinstance(value, dict):
        return {
            name: in_todays_names(json.loads(inner) if name == "certificate" and inner else inner)
            for name, inner in value.items()
        }
    if isinstance(value, list):
        return [in_todays_names(inner) for inner in value]
    return RENAMED.get(value, value)


def assert_same(result, stored):
    """Today's result may only have more attributes, and more fields at the top of its dictionary."""
    today, stored = shown(result), in_todays_names(stored)
    if today.get("certificate"):
        today["certificate"] = json.loads(today["certificate"])
    today["to_dict"] = {name: today["to_dict"][name] for name in stored["to_dict"]}
    assert {name: today[name] for name in stored} == stored


def test_the_first_releases_are_tested():
    assert {"dff405d", "7e51d23", "6f2761d", "a3ca010", "5447476", "ccf41c1"} <= set(RELEASES)
    stored = (PICKLES / "dff405d.pickle").read_bytes()
    assert [old for old in RENAMED if old.encode() not in stored] == []


@pytest.mark.parametrize("release", RELEASES)
def test_pickled_results_load_whole(release):
    entries = pickled(release)
    assert {entry["result"].verdict for entry in entries.values()} == {"valid", "invalid", "unknown"}
    for entry in entries.values():
        for result in (entry["result"], pickle.loads(pickle.dumps(entry["result"]))):
            assert_same(result, entry["shown"])
        assert [shown(key) for key in entry["keys"]] == [shown(key) for key in entry["result"].keys]


@pytest.mark.parametrize("release", RELEASES)
def test_pickled_certificates_verify_and_the_same_calls_give_the_same_verdicts(release):
    entries = pickled(release)
    del entries["merged"]
    assert set(entries) <= set(cases())
    for name, entry in entries.items():
        verdict = entry["shown"]["verdict"]
        assert quorate.verify(entry["rows"], entry["result"].certificate()) == verdict, name
        today = quorate.check(entry["rows"], **entry["options"])
        assert today.verdict == verdict or verdict == "unknown", name
        assert set(entry["shown"]["conditions"] or ()) <= set(today.conditions or ()), name


@pytest.mark.parametrize("release", RELEASES)
def test_pickled_results_merge_with_new_ones(release):
    valid = pickled(release)["valid"]["result"]
    assert quorate.merge([valid, quorate.check(written_and_read(1))]).verdict == "valid"
    assert quorate.merge([valid, quorate.check(written_and_read(None))]).verdict == "invalid"


def test_every_model_of_dff405d_is_known():
    models = (
        "register list-append multi-register mutex kv set counter queue unordered-queue total-queue append-list "
        "versioned-register revisioned-register"
    )
    for model in models.split():
        assert quorate.check([], model=model).to_dict()["model"] == RENAMED.get(model, model)


def test_a_pickle_of_a_newer_version_is_refused():
    result = quorate.check(written_and_read(1))
    for each in (result, result.keys[0]):
        stored = pickle.dumps(each)
        assert stored.count(b'{"version":3,') == 1
        with pytest.raises(quorate.QuorateError, match=r"newer version of quorate: it has format 4.*upgrade"):
            pickle.loads(stored.replace(b'{"version":3,', b'{"version":4,'))
        with pytest.raises(quorate.QuorateError, match="has format 0; expected 1 to 3"):
            pickle.loads(stored.replace(b'{"version":3,', b'{"version":0,'))
