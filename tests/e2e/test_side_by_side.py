"""Containers that share the directory of the indexes, and the programs as their process 1.
Namespaces stand for the containers. No model runs."""

import contextlib
import fcntl
import http.client
import json
import os
import signal
import stat
import struct
import subprocess
import termios
from pathlib import Path

import pytest
from shoald import BIN, MODELS, scaled, until
from test_folder import SHOAL, User, call

UNSHARE = ["unshare", *(["--map-root-user"] if os.geteuid() else []),
           "--pid", "--fork", "--kill-child", "--mount-proc", "--net"]
# Binds each pair of arguments before "--", and becomes the rest.
ENTER = """ip link set lo up
while [ "$1" != -- ]; do mount --bind "$1" "$2"; shift 2; done; shift; exec "$@" """
PIPES = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)


@pytest.fixture(scope="module")
def namespaces():
    tried = subprocess.run([*UNSHARE, "sh", "-euc", ENTER, "-", "--", "true"],
                           capture_output=True, text=True, check=False)
    if tried.returncode != 0:
        pytest.skip(f"namespaces cannot be made here: {tried.stderr.strip()}")


class Host(User):
    def __init__(self, home):
        super().__init__(home)
        del self.env["SHOALD_EXIT_AFTER"]
        self.env |= {"SHOALD_MODELS": "off", "PATH": os.environ["PATH"]}

    def folder(self, name, *files):
        (self.home / name).mkdir(parents=True, exist_ok=True)
        for file in files:
            (self.home / name / file).write_text(f"This is the text of {file}.")

    @contextlib.contextmanager
    def container(self, *words, mounts=(), program=SHOAL, **more):
        command = [*UNSHARE, "sh", "-euc", ENTER, "-", *mounts, "--", program, *words]
        with subprocess.Popen(command, cwd=self.home, env=self.env, text=True,
                              **PIPES | more) as process:
            try:
                yield process
            finally:
                process.kill()

    def within(self, *words, **more):
        with self.container(*words, **more) as process:
            out, err = process.communicate(timeout=scaled(120))
        assert process.returncode == 0, out + err
        return out, err

    def ids(self, path, **more):
        listed = json.loads(self.within("--json", "documents", path, **more)[0])
        return [d["id"] for d in listed["documents"]]

    def key(self):
        return (self.index() / "key").read_text()


@pytest.fixture
def host(tmp_path):
    made = Host(tmp_path.resolve())
    yield made
    made.run("folders", "stop")


def children(pid):
    return [int(child) for task in Path(f"/proc/{pid}/task").iterdir()
            for child in (task / "children").read_text().split()]


def first_process(container):
    return until(lambda: children(container.pid))[0]


def listed_by(assistant):
    found = until(lambda: (r := call(assistant, "list_documents")) and len(r["content"]) == 1 and r)
    assert not found["isError"], found
    return sorted(d["id"] for d in found["structuredContent"]["documents"])


NOTES = ["notes/bread.txt", "notes/harbour.txt"]


def test_containers_share_a_process_and_outlive_its_container(namespaces, host):
    with host.container("mcp", "./notes") as first, host.container("mcp", "./notes") as second:
        assert listed_by(first) == listed_by(second) == NOTES
        key = host.key()
        assert host.ids("./notes") == NOTES
        assert json.loads(host.within("--json", "folders")[0])["running"] and host.key() == key
        (server,) = host.servers()
        space = os.readlink(f"/proc/{server}/ns/pid")
        if os.readlink(f"/proc/{first_process(first)}/ns/pid") != space:
            first, second = second, first
        first.kill()
        until(lambda: server not in host.servers())
        assert listed_by(second) == NOTES and host.key() != key


def test_a_console_has_its_port_where_its_command_runs(namespaces, host):
    with host.container("mcp", "./notes") as assistant:
        assert listed_by(assistant) == NOTES
        key = host.key()
        with host.running("ui", "./notes") as ui:
            url, token = ui.stdout.readline().strip().split("#key=")
            with contextlib.closing(http.client.HTTPConnection(url.split("/")[2])) as browser:
                browser.request("GET", "/v1/collections/notes/documents", None, {"api-key": token})
                assert b"bread.txt" in browser.getresponse().read() and host.key() == key


def test_each_folder_that_is_mounted_at_one_path_has_its_own_index(namespaces, host):
    host.folder("a b", "a.txt")
    host.folder("other", "b.txt")
    host.folder("in here")
    a, b = ["a b", "in here"], ["other", "in here"]
    with host.container("mcp", "./in here", mounts=a) as assistant:
        assert listed_by(assistant) == ["in here/a.txt"]
        key = host.key()
        assert host.ids("./in here", mounts=a) == ["in here/a.txt"] and host.key() == key
        assert host.ids("./in here", mounts=b) == ["in here/b.txt"]
        assert listed_by(assistant) == ["in here/a.txt"]
    (host.home / "other").rename(host.home / "renamed")
    for mounts in a, ["renamed", "in here"]:
        assert "read" not in host.within("documents", "./in here", mounts=mounts)[1].split()
    rows = json.loads(host.within("--json", "folders", mounts=a)[0])["folders"]
    assert sorted((r["passages"], r["state"]) for r in rows) == [(1, "away"), (1, "closed")]


def test_a_process_that_sees_a_part_of_an_index_leaves_it_whole(namespaces, host):
    host.folder("whole", "a.txt")
    host.folder("whole/part", "b.txt")
    host.folder("in/part")
    whole = ["whole", "in"]
    assert host.ids("./in", mounts=whole) == ["in/a.txt", "in/part/b.txt"]
    with host.container("mcp", "./in/part", mounts=["whole/part", "in/part"]) as assistant:
        assert listed_by(assistant) == ["part/b.txt"]
        key = host.key()
        assert host.ids("./in/part", mounts=whole) == ["part/b.txt"] and host.key() == key
    rows = json.loads(host.run("--json", "folders")[0])["folders"]
    assert [r["passages"] for r in rows] == [2, 1]


def test_a_busy_process_with_other_mounts_neither_reads_nor_publishes(namespaces, host):
    host.folder("out")
    host.folder("elsewhere")
    with host.container("folders", "open", "./notes") as script:
        assert script.stdout.readline()
        told = host.within("publish", "./notes", "./out", "--force", mounts=["elsewhere", "out"])[1]
    assert "what is mounted" in told
    assert list((host.home / "elsewhere").iterdir()) and not list((host.home / "out").iterdir())


def listening_ports(pids):
    sockets = set()
    for link in (link for pid in pids for link in Path(f"/proc/{pid}/fd").iterdir()):
        with contextlib.suppress(FileNotFoundError):
            sockets.add(os.readlink(link))
    rows = [row.split() for row in Path("/proc/net/tcp").read_text().splitlines()]
    return [row[1] for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in sockets]


@pytest.mark.skipif(not MODELS.is_dir(), reason="the build has no models")
@pytest.mark.parametrize("name", ["a b#1?", "long " * 40 + "/" + "deep" * 40], ids=["odd", "long"])
def test_the_process_and_its_worker_have_only_private_sockets(host, name):
    host.env |= {"XDG_DATA_HOME": str(host.home / name), "SHOALD_DOCUMENT_EMBEDDER": "fast",
                 "SHOALD_MODELS": str(host.home / "models")}
    with host.running("folders", "open", "./notes", "--wait") as script:
        opened = json.loads(script.stdout.readline())
        (server,) = host.servers()
        assert children(server) and not listening_ports([server, *children(server)])
        assert len(listening_ports([script.pid])) == 1
        for address in opened["url"], opened["http"]:
            found = host.run("--url", address, "--key", opened["key"], "documents", "notes")[0]
            assert "bread.txt" in found
    for socket in "socket", "inbox":
        mode = (host.home / name / "shoal/folders" / socket).stat().st_mode
        assert stat.S_ISSOCK(mode) and stat.S_IMODE(mode) == 0o600


def test_a_place_without_sockets_is_named(host):
    (host.index() / "inbox").mkdir(parents=True)
    told = host.run("documents", "./notes", code=1)[1]
    assert "Unix sockets" in told and "XDG_DATA_HOME" in told and str(host.index()) in told


@pytest.mark.parametrize("words", [["documents", "./notes"], ["folders"]])
def test_a_process_that_listens_on_ports_is_replaced(host, words):
    """It has the files and the lock of a server of 0.6.0."""
    host.index().mkdir(parents=True)
    (host.index() / "key").write_text("a" * 64)
    (host.index() / "started").write_text("a" * 64)
    with (host.index() / "lock").open("w") as lock:
        fcntl.fcntl(lock, fcntl.F_OFD_SETLK, struct.pack("hhqqi", fcntl.F_WRLCK, 0, 1, 1, 0))
        earlier = subprocess.Popen(
            [BIN / "shoald", f"--data={host.index()}/data", "--name=folder", "--http=127.0.0.1:0",
             "--nng=tcp://127.0.0.1:0"], text=True, stdout=subprocess.PIPE,
            pass_fds=[lock.fileno()], env=host.env | {"SHOAL_USERS_LOCK_FD": str(lock.fileno())})
    with earlier, contextlib.ExitStack() as stack:
        stack.callback(earlier.kill)
        (host.index() / "ready").write_text(earlier.stdout.readline())
        host.run(*words)
        assert earlier.wait(scaled(60)) == 0


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_ends_a_command_that_is_process_1(namespaces, host, number):
    with host.container("folders", "open", "./notes") as script:
        assert script.stdout.readline()
        os.kill(first_process(script), number)
        assert script.wait(scaled(60)) == 128 + number


def test_process_1_reaps_orphans_and_has_the_commands_exit_code(namespaces, host):
    """The browser leaves an orphan, which ends when its pipe has been opened."""
    host.env["BROWSER"] = str(host.home / "browser")
    (host.home / "browser").write_text("#!/bin/sh\nmkfifo wait\ncat wait &\n")
    (host.home / "browser").chmod(0o700)
    with host.container("ui", "./notes") as ui:
        first = first_process(ui)
        until(lambda: len(children(first)) == 2)
        (host.home / "wait").write_text("")
        until(lambda: len(children(first)) == 1)
    with host.container("no-such-command") as wrong:
        assert wrong.wait(scaled(60)) == 2


@pytest.mark.parametrize("by_key", [False, True])
def test_a_server_that_is_process_1_stops_cleanly(namespaces, host, by_key):
    """A second signal would end it at once, so Ctrl-C must not be passed on."""
    keyboard, terminal = os.openpty()
    with host.container("--data=data", "--drain=200ms", program=BIN / "shoald", stdin=terminal,
                        start_new_session=True,
                        preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0)) as server:
        assert "ready" in server.stdout.readline()
        if by_key:
            os.write(keyboard, b"\x03")
        else:
            os.kill(first_process(server), signal.SIGTERM)
        assert "ended" in server.stderr.read() and server.wait() == 0
    os.close(keyboard)
    os.close(terminal)
