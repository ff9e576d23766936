#!/usr/bin/env python3
"""Plants bugs that lose data, one at a time, and looks which test notices.

A copy of the tree is built below build/planted. Each bug is a few characters there; the tests named
with it are built and run, and at least one has to fail. A bug that no test notices, and one whose
place is not in the code any more, fail this program. `planted.py WORD` takes those with the word in
their name, and PART=2/3 every third from the second on. `make chaos` runs it."""

from __future__ import annotations

import dataclasses
import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
TREE = ROOT / "build/planted"
SOUND_SECONDS_MAX = 3600  # Each test ends in this time without a bug.


@dataclasses.dataclass(frozen=True)
class Bug:
    name: str
    file: str
    right: str
    wrong: str
    tests: tuple[str, ...]


LOG = ("shard_rlog_core", "shard_rlog", "shard_rlog_cluster")
SIM = ("sim_cluster",)
BUGS = [
    Bug("the log is not synced", "shard/log/log_store.c", ".sync = STORE_SYNC_FULL",
        ".sync = STORE_SYNC_BUILD", ("shard_log_store", "shard_rlog_faults")),
    Bug("the log is cut before the overlay is flushed", "shard/store/store.c",
        "    rc = store__flush(s, why);\n", "", ("shard_shard_overlay",)),
    Bug("a write is acknowledged before it is committed", "shard/log/rlog_core.c",
        "if (p->index <= commit && p->until == RLOG_COMMITTED) {",
        "if (p->until == RLOG_COMMITTED) {", LOG),
    Bug("a file is written on after a failed sync", "shard/store/store.c",
        "        s->failed = SHOAL_EIO; /* commits that returned",
        "        /* commits that returned", ("shard_store_sync",)),
    Bug("a damaged entry of the log is taken", "shard/log/log_format.c",
        "return value.len >= len_min && bytes_get_le64(value.data) == "
        "checksum_of(value, group, index);",
        "return value.len >= len_min || bytes_get_le64(value.data) == "
        "checksum_of(value, group, index);", ("shard_log_damage", "shard_log_store")),
    Bug("a change of the members is forgotten", "shard/log/rlog_core_apply.c",
        "        c->members = a->members;\n", "", LOG),
    Bug("proposals of an older term are called committed", "shard/log/rlog_core.c",
        "if (!s.is_leader || s.term != c->pending_term) {", "if (false) {", LOG),
    Bug("a linearizable read does not wait for what it must see", "shard/log/rlog_core_read.c",
        "if (p->index <= c->applied) {", "if (true) {", LOG),
    Bug("a late answer to an earlier read is believed", "shard/log/rlog_core_read.c",
        "if (reads[i].ticket != c->read_ticket) {", "if (false) {", LOG),
    Bug("a deleted row comes back with the next start", "shard/shard_apply.c",
        "return state_dead_put(state, a->txn, segment_info(v->segment)->id, place.at, why);",
        "(void)v;\n        return SHOAL_OK;",
        ("shard_shard_apply", "shard_shard_life", "shard_shard_model")),
    Bug("a whole state is offered from before the log's beginning", "shard/log/rlog_core_apply.c",
        "out->described_first = c->first_index - 1;", "out->described_first = 0;", SIM),
    Bug("an operation's id is forgotten", "shard/shard_apply.c",
        "return state_op_put(a->s->state, a->txn, &a->meta, op.id, &outcome, why);",
        "return SHOAL_OK;", ("shard_shard_apply",)),
    Bug("the applied index runs ahead of the state", "shard/shard_apply.c",
        "a->meta.applied = entry->index;", "a->meta.applied = entry->index + 1;",
        ("shard_shard_apply", "shard_shard_crash")),
    Bug("the oldest operation is forgotten too early", "shard/state/state_ops.c",
        "meta->ops > STATE_OPS_MAX ?", "meta->ops > 1 ?", ("shard_shard_apply", "shard_state")),
    Bug("a change of settings overwrites another", "server/catalog/catalog_collections.c",
        "if (c->revision != cmd->revision) {", "if (false) {", ("server_catalog",)),
    Bug("a command that comes twice is applied twice", "server/catalog/catalog_done.c",
        "if (m->done[i - 1].op == op) {", "if (op == UINT64_MAX) {",
        ("server_catalog_done", "server_directory")),
    Bug("a deleted collection comes back with the next start", "server/catalog/catalog_file.c",
        "return store_delete(s->txn, s->file->records, name, why);", "return SHOAL_OK;",
        ("server_catalog_file",)),
    Bug("a session forgets what it has seen", "wire/session.c",
        "    see(s, (struct session_entry){ .shard = shard, .index = index });\n",
        "    (void)shard;\n    (void)index;\n", ("wire_session", "client_session")),
    Bug("a write is given up when its replica does not lead", "query/channel_replicas.c",
        "rc == SHOAL_EUNAVAILABLE || rc == SHOAL_ENOTLEADER ||", "rc == SHOAL_EUNAVAILABLE ||",
        ("query_channel_replicas",)),
    Bug("a message of raft that was cut short is taken", "wire/raft_post.c",
        "if (whole > raw->len) {", "if (false) {", ("wire_raft_post",)),
    Bug("shards that lost their majority hold up all others", "server/catalog/replica_placement.c",
        "if (!health.can_move) {", "if (false) {", ("server_replica_placement",)),
    Bug("what a closed shard refused stays refused", "shard/shard_apply.c",
        "if (rc != SHOAL_OK || a->is_part || a->result->rc == SHOAL_ECONFLICT) {",
        "if (rc != SHOAL_OK || a->is_part) {", SIM),
    Bug("a closed shard is open after a restart", "shard/shard_apply_shape.c",
        "return state_closing_put(a->s->state, a->txn, a->s->config.id, c, why);",
        "return SHOAL_OK;", SIM),
    Bug("who split a shard before opens it again", "shard/shard_apply_shape.c",
        "if (rc == SHOAL_OK && turn < c->turn) {", "if (false) {", SIM),
    Bug("a row that died while its segment was built comes back", "shard/shard_publish.c",
        "rc = state_dead_put(state, txn, b->id, at, why);", "rc = SHOAL_OK;", SIM),
    Bug("a copy of a shard does not know which operations were applied", "shard/state/state_dump.c",
        "t == STATE_ROWS ?", "t == STATE_OPS ? SLICE_LIT(\"\\xff\") : t == STATE_ROWS ?", SIM),
    Bug("a leader that cannot describe its state spins", "shard/log/rlog_core.c",
        "if (!c->describing && raft_node_wants_snapshot(c->node)) {", "if (true) {", SIM),
    Bug("a node that came back stays given up", "server/catalog/control/catalog_watch.c",
        "!is_there && (n->is_lost ||", "n->is_lost || (!is_there &&", SIM),
    Bug("a new disk does not replace the lost one", "server/catalog/control/membership.c",
        "if (predecessor != NULL) {", "if (false) {", SIM),
    Bug("a disk that a recovery left out joins again", "server/catalog/control/membership.c",
        "if (catalog_is_expelled(m, ms->identity)) {", "if (false) {",
        ("server_catalog_recovery",)),
    Bug("outdated voters count as in place", "shard/log/rlog_core_members.c",
        "!majority_has(c, s.commit)", "!majority_has(c, 0)", ("shard_rlog_members",)),
    Bug("an outdated map begins a replica", "server/node/replica_rule.c",
        "return REPLICA_AWAITS_MAP;", "return REPLICA_OPENS;", ("server_replica_rule",)),
    Bug("a drop does not wait for the lease", "server/catalog/catalog_fence.c",
        "now_ns + EXPIRY_NS;", "now_ns;", SIM),
    Bug("an outdated copy of the catalog stays", "server/directory/seat_rule.c",
        "member == 0 || has_forgotten", "member == 0 && !has_forgotten",
        ("server_catalog_keeper",)),
    Bug("one full disk refuses the writes of all", "query/channel_replicas.c",
        "(rc == SHOAL_EFULL && (w->full >> w->at & 1) == 0);", "false;",
        ("query_channel_replicas",)),
    Bug("a bucket refills while some of it is lent", "limit/lease_owner.c",
        "limit__bucket_hold(&b->rule, b->state, b->out, now_ns);", "(void)now_ns;",
        ("limit_leases",)),
    Bug("what was taken in one window is given back in the next", "limit/windows.c",
        "if (taken_ns / window_ns(rule) == f.window) {", "if (taken_ns <= now_ns) {",
        ("limit_algorithms",)),
]


def run(*command: str | Path, quiet: bool = True) -> int:
    done = subprocess.run([str(word) for word in command], cwd=TREE, check=False, text=True,
                          stdout=subprocess.PIPE if quiet else None, stderr=subprocess.STDOUT)
    if done.returncode != 0 and quiet:
        print("\n".join(done.stdout.splitlines()[-20:]))
    return done.returncode


def copy_tree() -> None:
    """The files of the last commit, with their build directory from the last time."""
    archive = subprocess.run(["git", "archive", "HEAD"], cwd=ROOT, check=True,
                             stdout=subprocess.PIPE).stdout
    TREE.mkdir(parents=True, exist_ok=True)
    for old in TREE.iterdir():
        if old.name != "build":
            shutil.rmtree(old) if old.is_dir() else old.unlink()
    subprocess.run(["tar", "-x", "--no-same-owner", "-C", TREE], input=archive, check=True)
    subprocess.run(["git", "init", "-q"], cwd=TREE, check=True)
    if run("cmake", "--preset", "debug", "--log-level=WARNING") != 0:
        raise SystemExit("planted: the tree cannot be configured")


def build() -> int:
    return run("cmake", "--build", "--preset", "debug", "-j", os.environ.get("JOBS", "2"),
               "--target", "programs_unit")


def command_of(test: str) -> list[str]:
    """Most tests are a part of their module's program; CMake knows which."""
    listed = subprocess.check_output(
        ["ctest", "--preset", "debug", "--show-only=json-v1", "-R", f"^test_{test}$"], cwd=TREE)
    command: list[str] = json.loads(listed)["tests"][0]["command"]
    return command


def notices(test: str, seconds: float) -> str | None:
    """How the test is named when it fails or does not end."""
    environment = {"SHOAL_TEST_SEED": "1", "SHOAL_SIM_SEEDS": "200", "SHOAL_TEST_LONG": "1",
                   "CMOCKA_TEST_ABORT": "1",  # The first case that fails is enough.
                   **os.environ, "SHOAL_TEST_FILES": str(TREE / "tests")}
    try:
        done = subprocess.run(command_of(test), cwd=TREE, check=False, env=environment,
                              timeout=seconds, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL)
    except subprocess.TimeoutExpired:
        return f"{test} (does not end)"
    return test if done.returncode != 0 else None


def time_limit(test: str) -> float:
    """Runs a test without a bug. One that takes far longer with a bug has noticed it."""
    begun = time.monotonic()
    if failing := notices(test, SOUND_SECONDS_MAX):
        raise SystemExit(f"planted: this fails without a bug: {failing}")
    return 60 + 3 * (time.monotonic() - begun)


def plant(bug: Bug, limits: dict[str, float]) -> str | None:
    """The test that notices it."""
    path = TREE / bug.file
    text = path.read_text()
    if text.count(bug.right) != 1:
        raise SystemExit(f"planted: {bug.file} does not have this once: {bug.right}")
    path.write_text(text.replace(bug.right, bug.wrong))
    try:
        if build() != 0:
            raise SystemExit(f"planted: it does not build with \"{bug.name}\"")
        return next(filter(None, (notices(test, limits[test]) for test in bug.tests)), None)
    finally:
        path.write_text(text)


def main() -> int:
    chosen = [bug for bug in BUGS if all(word in bug.name for word in sys.argv[1:])]
    part, parts = map(int, os.environ.get("PART", "1/1").split("/"))
    chosen = chosen[part - 1::parts]
    copy_tree()
    tests = tuple({test for bug in chosen for test in bug.tests})
    if build() != 0:
        return 1
    limits = {test: time_limit(test) for test in tests}
    missed = 0
    for bug in chosen:
        test = plant(bug, limits)
        missed += test is None
        print(f"{'NOT NOTICED' if test is None else test:36} {bug.name}", flush=True)
    print(f"{len(chosen) - missed} of {len(chosen)} planted bugs were noticed")
    return missed > 0


if __name__ == "__main__":
    sys.exit(main())
