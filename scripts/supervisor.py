"""Runs one test with all processes that it starts, and measures their CPU time. Linux only.

The runner forks a supervisor for each test. The supervisor is a subreaper, so a server that
detaches from the test or outlives it becomes the supervisor's child. When the test has ended, the
supervisor kills what is left and reaps it. The kernel adds the CPU time of each reaped process to
its parent's, so the runner's wait4() gets the time of the whole tree.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import signal
import traceback
from collections.abc import Callable
from pathlib import Path

PASSED, FAILED, STOPPED = 0, 1, 2  # exit codes of a supervisor
PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
STOP_SIGNALS = {signal.SIGALRM, signal.SIGHUP, signal.SIGINT, signal.SIGTERM}


def fork(run: Callable[[], int]) -> int:
    """Returns the id of a new process that exits with the result of `run`."""
    if pid := os.fork():
        return pid
    code = FAILED
    try:
        code = run()
    except BaseException:  # noqa: BLE001 -- the child must never return into its parent's code
        traceback.print_exc()
    finally:
        os._exit(code)


def prctl(option: int, value: int) -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(option, ctypes.c_ulong(value), 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "prctl")


def children() -> list[int]:
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            parent = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[1]
            if int(parent) == os.getpid():
                found.append(int(pid))
    return found


def kill_descendants() -> None:
    """The children of a killed process become ours, and die in the next round."""
    with contextlib.suppress(ChildProcessError):
        while True:
            if os.waitpid(-1, os.WNOHANG)[0] == 0:
                for pid in children():
                    os.kill(pid, signal.SIGKILL)
                os.wait()


def wait_for(test: int) -> int:
    """Reaps orphans meanwhile, because tests wait for detached servers to disappear."""
    while signal.sigwait({signal.SIGCHLD, *STOP_SIGNALS}) == signal.SIGCHLD:
        while (ended := os.waitpid(-1, os.WNOHANG))[0] != 0:
            if ended[0] == test:
                code = os.waitstatus_to_exitcode(ended[1])
                if code < 0:
                    os.write(2, f"\nThe test died of {signal.Signals(-code).name}.\n".encode())
                return PASSED if code == 0 else FAILED
    return STOPPED


def start(test: Callable[[], int], output: int, timeout: float) -> int:
    """Returns the id of a supervisor that runs `test` in a child, with stdout and stderr on the
    descriptor `output`. It stops the test after `timeout` seconds, or when the caller dies."""

    def run_test() -> int:
        signal.pthread_sigmask(signal.SIG_SETMASK, ())
        return test()

    def supervise() -> int:
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGCHLD, *STOP_SIGNALS})
        prctl(PR_SET_PDEATHSIG, signal.SIGTERM)
        prctl(PR_SET_CHILD_SUBREAPER, 1)
        with open(os.devnull) as nothing:
            os.dup2(nothing.fileno(), 0)
        os.dup2(output, 1)
        os.dup2(output, 2)
        signal.setitimer(signal.ITIMER_REAL, timeout)
        try:
            return wait_for(fork(run_test))
        finally:
            kill_descendants()

    return fork(supervise)
