"""Faults at system calls. A shard is written to in steps, with sealing, publishing, retiring,
growth of its map and cutting of its log on the way, while strace ends the process at the n-th call
of a kind, or lets that call fail with EIO or ENOSPC: each thread, each call that writes, syncs or
changes a name, each n that the workload reaches. Afterwards every acknowledged step is there whole,
and the shard takes writes again. A failed call may fail a step, with a reason, and ends nothing.

SHOAL_TEST_FAULTS sets how many of all the faults are tried, chosen by SHOAL_TEST_SEED; "all" sweeps
them all, and tries besides what happens when every call from some n-th on fails."""

import os
import pathlib
import random
import re
import shutil
import subprocess

import pytest
from durability import PROGRAM, environment, fast_dir, run  # noqa: F401
from shoald import scaled

SEED = int(os.environ["SHOAL_TEST_SEED"])
FAULTS = os.environ.get("SHOAL_TEST_FAULTS", "90")
# Of the workload: opens once, seals and merges often, grows its map, cuts its log.
WORK_SEED = 9
STEPS = 40
CALLS = ("pwrite64", "pwritev", "writev", "fdatasync", "fsync", "msync", "ftruncate", "truncate",
         "fallocate", "rename", "unlink", "mkdir")
THREADS = ("log", "raft", "build")
FAILED = 3  # the exit code of a run that a step failed, and that said why


class Strace:
    """The workload with one of its threads traced. The main thread is traced from the beginning:
    it opens the shard, and ends before the others begin to be interesting."""

    def __init__(self, directory, thread, call, how=""):
        self.directory = directory
        self.output = directory.with_suffix(".strace")
        self.options = ["strace", "-qq", "-o", str(self.output), "-e", f"trace={call}"]
        if how:
            self.options += ["-e", f"inject={call}:{how}"]
        self.command = [str(PROGRAM), "run", str(directory), str(WORK_SEED), str(STEPS), "settle"]
        if "error" in how:  # a shard that cannot write may keep a step waiting
            self.command.append(str(int(scaled(3000))))
        self.thread = thread
        self.run()

    def run(self):
        if self.thread == "main":
            done = subprocess.run(self.options + self.command, input="\n", text=True,
                                  capture_output=True, check=False, timeout=scaled(60),
                                  env=environment())
            self.code, self.said = done.returncode, done.stderr
        else:
            self.attach()
        self.trace = self.output.read_text(errors="replace")
        self.reached = "INJECTED" in self.trace or "killed by SIGKILL" in self.trace
        self.output.unlink()

    def attach(self):
        process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE, text=True, env=environment())
        try:
            threads = dict(word.split("=") for word in process.stdout.readline().split())
            # Without -q it says when it is there.
            options = [o for o in self.options if o != "-qq"] + ["-p", threads[self.thread]]
            tracer = subprocess.Popen(options, stderr=subprocess.PIPE, text=True)
            attached = tracer.stderr.readline()
            if "attached" not in attached:
                process.kill()
                pytest.skip(f"strace cannot attach: {attached.strip()}")
            _, self.said = process.communicate("\n", timeout=scaled(60))
            tracer.communicate(timeout=scaled(60))
        finally:
            if process.poll() is None:
                process.kill()
                process.wait()
        self.code = process.returncode


def counts(directory, thread):
    """How often the thread makes each call, without a fault."""
    traced = Strace(directory, thread, ",".join(CALLS))
    assert traced.code == 0, traced.said
    found = {}
    for line in traced.trace.splitlines():
        call = re.match(r"(\w+)\(", line)
        if call:
            found[call[1]] = found.get(call[1], 0) + 1
    return found


def fresh(directory, template):
    shutil.rmtree(directory, ignore_errors=True)
    if template:
        shutil.copytree(template, directory)
    else:
        directory.mkdir()


def all_faults(directory, templates, persistent):
    """(template, thread, call, n, how), where `how` has a place for the n."""
    faults = []
    for name, template in templates.items():
        for thread in ("main", *THREADS) if name == "empty" else ("main",):
            fresh(directory, template)
            for call, most in counts(directory, thread).items():
                for n in range(1, most + 1):
                    hows = ["signal=KILL", "error=EIO", "error=ENOSPC"]
                    faults += [(name, thread, call, n, how + ":when={}") for how in hows]
                    if persistent and (n < 3 or n % 16 == 0):
                        faults += [(name, thread, call, n, how + ":when={}+") for how in hows[1:]]
    return faults


def problem_after(traced, how):
    """None, or what is wrong with the run and with what it has left."""
    killed = traced.code in (-9, 137)
    if "KILL" in how:
        if killed != traced.reached or (not killed and traced.code != 0):
            return f"exit {traced.code}: {traced.said}"
    elif traced.code not in (0, FAILED) or (traced.code == FAILED and not traced.said.strip()):
        return f"exit {traced.code}: {traced.said}"
    if not traced.reached and traced.code != 0:
        return f"failed without a fault: {traced.said}"
    done = run("check", traced.directory, WORK_SEED)
    if done.returncode != 0:
        return f"after exit {traced.code} ({traced.said.strip()}): {done.stderr}"
    return None


def try_fault(directory, template, thread, call, n, how):
    """None, or what is wrong; and whether the fault was reached.

    How many calls a run makes depends on the timing of its threads. If a run ends before the n-th,
    the next one has the fault at the last call that this one has made."""
    while n > 0:
        fresh(directory, template)
        fault = how.format(n)
        try:
            traced = Strace(directory, thread, call, fault)
        except subprocess.TimeoutExpired:
            return f"{fault}: the run hangs", True
        if problem := problem_after(traced, how):
            return f"{fault}: {problem}", traced.reached
        if traced.reached:
            return None, True
        n = min(n - 1, len(re.findall(rf"^{call}\(", traced.trace, re.MULTILINE)))
    return None, False


def unfinished(directory, to):
    """What is left of a process that was killed when it was about to name a segment's file."""
    directory.mkdir()
    assert Strace(directory, "build", "rename", "signal=KILL:when=6").code == -9
    assert list(directory.glob("shards/*/segments/*.tmp"))
    shutil.copytree(directory, to)
    return to


def test_a_fault_at_any_system_call_loses_nothing(fast_dir):  # noqa: F811
    if shutil.which("strace") is None:
        pytest.skip("strace is not installed")
    directory = fast_dir / "data"
    templates = {"empty": None, "unfinished": unfinished(directory, fast_dir / "unfinished")}
    faults = all_faults(directory, templates, FAULTS == "all")
    for thread in THREADS:
        assert any(f[1] == thread for f in faults)
    known = len(faults)
    if FAULTS != "all":
        faults = random.Random(SEED).sample(faults, min(known, int(FAULTS)))
    wrong, reached = [], 0
    for name, thread, call, n, how in faults:
        problem, hit = try_fault(directory, templates[name], thread, call, n, how)
        reached += hit
        if problem:
            wrong.append(f"{name}, thread {thread}, {call}, {problem}")
            keep = pathlib.Path(f"{fast_dir}-wrong-{len(wrong)}")
            if len(wrong) <= 3 and os.environ.get("SHOAL_TEST_KEEP"):
                shutil.copytree(directory, keep)
    print(f"SHOAL_TEST_SEED={SEED}: {len(faults)} of {known} faults, {reached} reached, "
          f"{len(wrong)} wrong")
    assert not wrong, f"seed {SEED}:\n" + "\n".join(wrong)
    # A fault is missed only if the run has made no call of its kind at all.
    assert reached > len(faults) * 0.9
