"""Power cuts. A shard's writes, syncs and changes of names are recorded; the recording is turned
into what a power cut might have left at each sync and between: all that was synced, and of the rest
any part, torn in sectors. Each image is opened, must hold every write that was acknowledged by
then, nothing by halves, pass shard_verify, and take writes again. SHOAL_TEST_SEED repeats a run;
SHOAL_TEST_IMAGES sets how many images a test makes."""

import os
import random

import pytest
from durability import environment, fast_dir, recorded_run, run  # noqa: F401: a fixture
from shoald import rounds

SEED = int(os.environ["SHOAL_TEST_SEED"])
IMAGES = int(os.environ.get("SHOAL_TEST_IMAGES", rounds(100, 250)))
STEPS = 250


def images(recording, count, forget=None, seed=SEED):
    env = environment()
    if forget:  # LMDB over bytes that are not its own: what fails there is a find, and not ours
        env["ASAN_OPTIONS"] += (":handle_segv=0:handle_sigbus=0:handle_sigfpe=0:handle_abort=0"
                                ":allocator_may_return_null=1:log_path=stderr")
    done = run("images", recording, seed, count, *([forget] if forget else []),
               seconds=60 + count, env=env)
    print(f"SHOAL_TEST_SEED={seed}: {done.stdout.strip()}")
    return done


def counts(done):
    return {k: int(v) for k, v in (w.split("=") for w in done.stdout.split())}


def files_below(directory):
    return {p.relative_to(directory): p for p in directory.rglob("*") if p.is_file()}


def assert_whole(recording, directory, to):
    """The recording ends in what is there, byte by byte, but for LMDB's lock files, which are
    written through a map."""
    to.mkdir()
    done = run("final", recording, to)
    assert done.returncode == 0, done.stderr
    real, played = files_below(directory), files_below(to)
    assert set(real) == set(played)
    for name, path in real.items():
        if not name.name.endswith("-lock"):
            assert path.read_bytes() == played[name].read_bytes(), f"{name} was not recorded whole"
        else:
            assert path.stat().st_size == played[name].stat().st_size


def test_no_image_lacks_an_acknowledged_write(fast_dir):  # noqa: F811
    data, recording = fast_dir / "data", fast_dir / "recording"
    done = recorded_run(data, recording, SEED, STEPS)
    assert done.returncode == 0, done.stderr
    assert_whole(recording, data, fast_dir / "final")
    done = images(recording, IMAGES)
    assert done.returncode == 0, f"seed {SEED}:\n{done.stderr}"
    assert counts(done)["images"] > IMAGES // 2 and counts(done)["syncs"] > STEPS


def test_nor_when_the_process_was_killed_and_came_back_before(fast_dir):  # noqa: F811
    """What a killed process wrote is in the page cache, and still not on the disk: the next one
    must not take it for durable. The first kills are in the first moments, when all is made."""
    data, recording = fast_dir / "data", fast_dir / "recording"
    chance = random.Random(SEED)
    for most in (20, 120, 120, 150, 2500, 2500):
        done = recorded_run(data, recording, SEED, STEPS, kill_at=chance.randint(3, most))
        assert done.returncode in (0, -9), done.stderr
    done = recorded_run(data, recording, SEED, STEPS)
    assert done.returncode == 0, done.stderr
    assert_whole(recording, data, fast_dir / "final")
    done = images(recording, IMAGES)
    assert done.returncode == 0, f"seed {SEED}:\n{done.stderr}"


def test_nor_when_it_was_killed_before_a_commit_of_the_log_was_synced(fast_dir):  # noqa: F811
    """The next process finds the entry, applies it, and acknowledges the repeated write without
    logging anything."""
    data, recording = fast_dir / "data", fast_dir / "recording"
    assert recorded_run(data, recording, 1, 1).returncode == 0
    assert recorded_run(data, recording, 1, 3, kill_at=1, unsynced=True).returncode == -9
    assert recorded_run(data, recording, 1, 2).returncode == 0
    done = images(recording, 100, seed=1)
    assert done.returncode == 0, done.stderr
    assert counts(done)["acknowledged"] == 2


@pytest.fixture(scope="module")
def recording(tmp_path_factory):
    path = tmp_path_factory.mktemp("recording")
    assert recorded_run(path / "data", path / "recording", 1, 80).returncode == 0
    return path / "recording"


@pytest.mark.parametrize("forgotten", ["log.mdb", "state.mdb", ".mdb.tmp", "shards/7/segments",
                                       "shards/7/attachments"])
def test_a_sync_that_is_forgotten_is_found(recording, forgotten):
    """The test itself is under test: as if the program did not sync these files or directories."""
    done = images(recording, 120, forget=forgotten, seed=1)
    assert done.returncode == 1, done.stderr
    assert counts(done)["bad"] > 10
