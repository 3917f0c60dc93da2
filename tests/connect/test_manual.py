"""Every command of the manual ends as its page says: with 0, or as in its comment `# exits with N`.

The commands of a page run in order, in one folder, and in namespaces without a route to the outside. Their time
limits are shortened. A campaign can find real bugs even in a current etcd, so campaigns get a later version than
Debian's, and a fixed seed. tests/transcripts compares the output of the commands that need no server.
"""

import re
from pathlib import Path

import pytest
from containers import Docker, program
from hosts import PROJECT, QUORATE, Hosts
from kubernetes import Kubernetes
from test_kubernetes import ETCD, ready
from test_patroni import STORES, store

BLOCK = re.compile(r"^(?:<!-- file: (\S+) -->\n+)?```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
PAGES = [PROJECT / "README.md", PROJECT / "workloads/README.md", *sorted(PROJECT.glob("docs/**/*.md"))]
# tests/report/pictures.rs runs this page.
PAGES.remove(PROJECT / "docs/pictures/README.md")
# Some commands within sentences have a placeholder, or need a file. These lines run in their place.
COMPLETED = {
    "quorate COMMAND -h": ["quorate run -h"],
    "quorate explain FILE": ["quorate explain workloads/systems/etcd-linearizable.toml"],
    "quorate regress FILE --quick --bisect": [
        "quorate shrink stale-read --seed 1 --save bug.toml",
        "quorate regress bug.toml --quick --bisect  # exits with 1",
    ],
    "quorate run NAME": ["quorate run majority-abd"],
    "quorate systems NAME": ["quorate systems etcd"],
    "quorate systems install": ["quorate systems install etcd"],
    "quorate torture --system VERSION --time-limit 10m": ["quorate torture --system etcd --time-limit 10m"],
    "quorate run quorate.toml --acks 1": ["quorate init kafka", "{} --seed 1  # exits with 1"],
    "quorate check history.jsonl --model set --consistency convergence": [
        "quorate run crdt-set --seed 1 && cp store/*/history.jsonl .",
        "{}",
    ],
}


def commands(page: Path) -> list[str]:
    found = []
    for _, language, text in BLOCK.findall(page.read_text()):
        lines = text.replace("\\\n", "").splitlines()
        if language == "sh":
            # .ci/run begins with the README's two commands of Cargo.
            found += [line for line in lines if not re.match(r"cargo (run -- run|test --workspace) +#", line)]
        elif language == "console":
            found += [f"{line[2:]} || [ $? = 1 ]" for line in lines if line.startswith("$ ")]
    return found


def commands_in_sentences() -> list[str]:
    texts = [BLOCK.sub("", page.read_text()) for page in PAGES if page.parent.name != "reference"]
    quoted = {" ".join(code.split()) for text in texts for code in re.findall(r"`([^`]+)`", text)}
    return sorted(code for code in quoted if code.startswith("quorate "))


def having(option: str) -> list[str]:
    return [line for page in PAGES for line in commands(page) if option in line]


def follow(host: Hosts, lines: list[str], *, fits_screen: bool = False) -> None:
    assert lines
    folder = host.dir
    for line in lines:
        if line.startswith("cd "):
            folder /= line[3:]
            continue
        expected = re.search(r"# exits with (\d)", line)
        # The probe of a store can take all of the shorter limit, and a campaign needs a run after it.
        limit = "4m" if re.search(r"(garage|store)\.toml", line) else "90s"
        shortened = re.sub(r"--time-limit \d+m\b", f"--time-limit {limit}", line)
        shortened = shortened.replace("torture --system etcd ", "torture --system etcd@3.5.23 --seed 1 ")
        script = f'unset QUORATE_LINES && cd "$0" && PATH="$1:$PATH" && {shortened}'
        called = host.run(["bash", "-c", script, folder, Path(QUORATE).parent], check=False)
        assert called.code == int(expected[1] if expected else 0), (line, called)
        if fits_screen and re.match(r"quorate (run|explain|probe|torture) ", line):
            assert len(called.out.splitlines()) <= 30, (line, called)


def start_etcd(host: Hosts) -> None:
    addresses = {f"n{number}": f"http://127.0.0.{number}" for number in (1, 2, 3)}
    members = ",".join(f"{name}={url}:2380" for name, url in addresses.items())
    for name, url in addresses.items():
        options = [f"--{kind}-client-urls={url}:2379" for kind in ("listen", "advertise")]
        options += [f"--{kind}-peer-urls={url}:2380" for kind in ("listen", "initial-advertise")]
        host.start("", ["etcd", f"--name={name}", f"--initial-cluster={members}", *options])
    host.until(lambda: host.quorate("explain", "--connect", "etcd://127.0.0.1", "--failures", "1").code == 0)


@pytest.mark.parametrize("page", list(filter(commands, PAGES)), ids=lambda page: str(page.relative_to(PROJECT)))
def test_a_reader_follows_the_page(page: Path) -> None:
    lines = [line for line in commands(page) if not re.search("--compose|--kubernetes", line)]
    with Hosts(0) as host:
        for name, _, text in BLOCK.findall(page.read_text()):
            if name:
                host.write(name, text)
        if any("--connect" in line for line in lines):
            start_etcd(host)
        is_first = page in (PROJECT / "README.md", PROJECT / "docs/tutorial.md")
        follow(host, ["quorate init --examples", *lines], fits_screen=is_first)


@pytest.mark.parametrize("command", commands_in_sentences())
def test_a_command_within_a_sentence(command: str) -> None:
    is_only_named = len(command.split()) == 2
    lines = COMPLETED.get(command, ["{} --help" if is_only_named else "{}"])
    with Hosts(0) as host:
        follow(host, ["quorate workloads --export .", *(line.format(command) for line in lines)])


def test_the_commands_for_compose() -> None:
    with Docker() as host:
        host.build("localhost/etcd", [program("etcd")])
        host.describe({name: store(name) | {"image": "localhost/etcd"} for name in STORES})
        follow(host, having("--compose"))


def test_the_commands_for_kubernetes() -> None:
    with Kubernetes() as cluster:
        cluster.build("localhost/etcd", [program("etcd")])
        cluster.boot("localhost/etcd")
        cluster.kubectl("create", "namespace", "staging")
        cluster.kubectl("config", "set-context", "admin", "--namespace=staging")
        cluster.kubectl("config", "rename-context", "admin", "staging")
        cluster.kubectl("apply", "-f", "-", stdin=ETCD.replace(".shop.", ".staging."))
        cluster.until(lambda: len(ready(cluster)) == 3)
        follow(cluster, having("--kubernetes"))
