import pytest
from support import Repository, Server


@pytest.fixture
def server():
    with Server() as server:
        yield server
        server.shutdown()


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path / "repository")
