"""SIGHUP: a server reads its options again and goes on with the keys and the log's level that it
finds, unless its terminal was closed."""

import contextlib
import os
import signal
import socket

import pytest
from shoald import ALL_ROLES, Shoald, scaled


class Reloading:
    """A server with a configuration file, and the service manager that it tells how it is."""

    def __init__(self, folder, manager, options):
        self.config = folder / "shoald.conf"
        self.config.write_text(options)
        self.manager = manager
        self.server = Shoald(folder / "data", args=["--config", self.config],
                             env={"NOTIFY_SOCKET": manager.getsockname()})

    def reload(self, options):
        """Returns when the server has read them."""
        self.config.write_text(options)
        self.server.process.send_signal(signal.SIGHUP)
        assert self.manager.recv(200).startswith(b"RELOADING=1\nMONOTONIC_USEC=")
        assert self.manager.recv(200) == b"READY=1"

    def status_with(self, key):
        return self.server.call("GET", "/collections", headers={"api-key": key})[0]


@pytest.fixture
def started(tmp_path):
    with contextlib.ExitStack() as stack:
        manager = stack.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(str(tmp_path / "notify"))
        manager.settimeout(scaled(60))

        def start(options):
            reloading = Reloading(tmp_path, manager, options)
            stack.enter_context(reloading.server)
            assert manager.recv(200) == b"READY=1"
            return reloading

        yield start


def test_keys_change_without_a_restart(started):
    s = started("api-key = first\n")
    assert [s.status_with(key) for key in ("first", "second", "reader")] == [200, 401, 401]
    s.reload("api-key = second\nread-only-api-key = reader\n")
    assert [s.status_with(key) for key in ("first", "second", "reader")] == [401, 200, 200]
    assert s.server.call("PUT", "/collections/x", {"vectors": {"size": 2, "distance": "Dot"}},
                         headers={"api-key": "reader"})[0] == 403
    s.reload("")
    assert s.status_with("") == 200


def test_foreign_pages_are_refused_while_there_is_no_key(started):
    one = started("")
    page = {"Origin": "https://other.example", "Host": "proxy.example", "api-key": "key"}
    for options, status in (("", 403), ("api-key = key", 200), ("", 403),
                            ("read-only-api-key = key", 200)):
        one.reload(options)
        assert one.server.call("GET", "/collections", headers=page)[0] == status


def test_the_level_of_the_log_changes(started):
    s = started("log-level = error\n")
    assert "level=info" not in s.server.tail()
    s.reload("log-level = info\n")
    assert "options were read again" in s.server.tail()


def test_wrong_options_change_nothing(started):
    s = started("api-key = first\n")
    s.reload("api-key = second\nlog-levle = info\n")
    assert [s.status_with(key) for key in ("first", "second")] == [200, 401]
    assert "the options stay as they are" in s.server.tail()
    assert "log-levle" in s.server.tail()


def test_an_option_that_needs_a_restart_is_named(started):
    s = started("threads = 2\n")
    s.reload("threads = 3\nlog-level = info\n")
    waiting = [line for line in s.server.tail().splitlines() if "waits for the next start" in line]
    assert len(waiting) == 1 and "option=threads" in waiting[0]


def test_a_closed_terminal_ends_the_server(tmp_path):
    """What it does to all that was started in it: a SIGHUP, and then nothing can be read or written
    there."""
    master, slave = os.openpty()
    server = Shoald(tmp_path / "data", stdin=slave).start()
    os.close(slave)
    server.process.send_signal(signal.SIGHUP)
    assert server.call("GET", "/readyz")[0] == 200  # while the terminal is there, it is a reload
    os.close(master)
    server.process.send_signal(signal.SIGHUP)
    assert server.process.wait(timeout=scaled(10)) == 0
    server.end()


def test_the_process_of_the_models_survives(tmp_path):
    """A service manager may send the signal to all processes of a service."""
    with Shoald(tmp_path / "data", roles=ALL_ROLES, kinds=["embedder"]) as server:
        server.wait_models()
        child, = server.children()
        os.kill(child, signal.SIGHUP)
        server.ok("POST", "/v1/embeddings", {"input": "a dog runs"})
        assert server.children() == [child]
