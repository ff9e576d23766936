"""The packages for 64-bit ARM under QEMU, beside the programs for x86-64 in BIN."""

import os
import pathlib
import re
import zipfile

import pytest
from hub import tiny_llama
from python_package import NOTES, PYTHON_VERSION, ROOT, run
from shoald import ALL_ROLES, BIN, Shoald, link_models
from test_earlier import ARCHIVES, UNERASED, check_answers
from test_files import pdf
from test_signed_models import pull

BUILD = ROOT / "build/arm64"
SYSROOT = pathlib.Path(os.environ["SHOAL_SYSROOT"])
CPUS = {"cortex-a72": ["v8"], "cortex-a76": ["v8", "dotprod"], "max": ["v8", "dotprod"]}


@pytest.fixture(scope="module")
def usr(tmp_path_factory):
    """What the Debian package installs."""
    root = tmp_path_factory.mktemp("deb")
    (package,) = BUILD.glob("packages/shoal_*_arm64.deb")
    assert re.search(r"libc6 \(>= .*libzstd1", run("dpkg-deb", "-f", package, "Depends"))
    run("dpkg-deb", "-x", package, root)
    check_alignment(root)
    return root / "usr"


def check_alignment(folder):
    """Every program and library below the folder can be mapped in pages of 64 KiB."""
    files = [file for file in folder.rglob("*")
             if file.is_file() and file.read_bytes().startswith(b"\x7fELF")]
    alignments = re.findall(r"LOAD .* (0x\w+)$", run("readelf", "-lW", *files), re.MULTILINE)
    assert set(alignments) == {"0x10000"}


def on_arm(usr, data, **more):
    server = Shoald(data, **more)
    server.command[0] = str(usr / "bin/shoald")
    return server


@pytest.mark.parametrize("cpu", CPUS)
def test_the_kernels_agree_with_plain_c(cpu):
    env = {"QEMU_CPU": cpu}
    assert run(BUILD / "tiles", env=env).split() == CPUS[cpu]
    if cpu == "cortex-a72":  # Those of the indexes have one level.
        run(BUILD / "kernels", env=env)


@pytest.mark.parametrize("page", [4096, 16384, 65536])
def test_data_goes_from_x86_to_arm_and_back(usr, tmp_path, page):
    run("tar", "-xf", ARCHIVES[-1], "--no-same-owner", "-C", tmp_path)
    env = {"QEMU_SET_ENV": f"LD_PRELOAD={BUILD}/page_size.so,TEST_PAGE_BYTES={page}"}
    points = [{"id": i, "vector": [i, -i], "payload": {"größe": "é" * i}} for i in range(1, 200)]
    with Shoald(tmp_path / "data", args=UNERASED) as x86:
        x86.ok("PUT", "/collections/old", {"vectors": {"size": 2, "distance": "Dot"}})
        x86.ok("PUT", "/collections/old/points?wait=true", {"points": points})
    with on_arm(usr, tmp_path / "data", args=UNERASED, env=env) as arm:
        assert arm.ok("GET", "/collections/old/points/199") == points[-1]
        arm.ok("DELETE", "/collections/old")
        check_answers(arm, tmp_path)
        arm.ok("PUT", "/collections/new", {"vectors": {"size": 2, "distance": "Dot"}})
        arm.ok("PUT", "/collections/new/points?wait=true", {"points": points})
    # LMDB's first page has the size of its pages at byte 40.
    newest = max(tmp_path.glob("data/shards/*/state.mdb"), key=lambda file: int(file.parent.name))
    assert int.from_bytes(newest.read_bytes()[40:44], "little") == min(page, 32768)
    with Shoald(tmp_path / "data", args=UNERASED) as x86:
        x86.ok("POST", "/v1/collections/new/verify")
        assert x86.ok("GET", "/collections/new/points/199") == points[-1]
        x86.ok("DELETE", "/collections/new")
        check_answers(x86, tmp_path)


def test_it_installs_a_bundle_and_answers_from_both_machines_files(usr, tmp_path):
    kinds = ["embedder", "reranker", "reader", "entailment"]
    names = ["all-minilm-l6-v2", "ms-marco-minilm-l6-v2", "tinyroberta-squad2",
             "nli-deberta-v3-xsmall"]
    key, bundle, store = tmp_path / "key", tmp_path / "models.tar", tmp_path / "store"
    run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
    run(BIN / "shoal", "--models", link_models(tmp_path / "models", kinds), "model", "bundle",
        bundle, *names, "--signing-key", key)
    options = ["--models", store, "--model-keys", f"{key}.pub"]
    run(usr / "bin/shoal", *options, "model", "install", bundle)
    (tmp_path / "bread.txt").write_text(NOTES["bread.txt"])
    (tmp_path / "harbour.pdf").write_bytes(pdf(["The harbour opens at six."]))

    with Shoald(tmp_path / "data", roles=ALL_ROLES, kinds=["embedder"]) as x86:
        x86.wait_models()
        run(BIN / "shoal", "--url", f"http://{x86.http}", "ingest", "notes", tmp_path / "bread.txt")
    with on_arm(usr, tmp_path / "data", roles=ALL_ROLES, args=options,
                env={"QEMU_CPU": "cortex-a76"}) as arm:
        arm.kinds = set(kinds)
        arm.wait_models()
        shoal = [usr / "bin/shoal", "--url", f"http://{arm.http}", "--timeout", "30m"]
        told = run("sh", "-c", '"$@" 2>&1', "-", *shoal, "ingest", "notes",
                   tmp_path / "harbour.pdf")
        assert "no seccomp" in told  # QEMU has none, and that is not passed over in silence.
        answer = run(*shoal, "ask", "notes", "When does the harbour open?")
        assert "six" in answer and "harbour.pdf" in answer
        found = run(*shoal, "search", "notes", "How long is a loaf in the oven?", "--rerank=false")
        assert found.index("bread.txt") < found.index("harbour.pdf")


@pytest.mark.parametrize("cpu", CPUS)
def test_a_language_model_computes_as_on_x86(usr, tmp_path, cpu):
    pull(tmp_path / "store", "tiny", tiny_llama())
    options = {"roles": ALL_ROLES, "args": ["--models", tmp_path / "store"],
               "env": {"QEMU_CPU": cpu}}
    logprobs = []
    for server in Shoald(tmp_path / "x86", **options), on_arm(usr, tmp_path / "arm", **options):
        server.kinds = {"generator"}
        with server:
            server.wait_models()
            status, reply = server.call("POST", "/v1/chat/completions", {
                "messages": [{"role": "user", "content": "the harbour"}], "max_tokens": 1,
                "temperature": 0, "logprobs": True, "top_logprobs": 5})
        assert status == 200, reply
        logprobs.append([t["logprob"]
                         for t in reply["choices"][0]["logprobs"]["content"][0]["top_logprobs"]])
    assert len(logprobs[0]) == 5 and logprobs[1] == pytest.approx(logprobs[0], abs=0.05)


def test_the_reader_of_files_needs_no_call_that_its_filter_refuses(usr, tmp_path):
    """QEMU cannot apply the filter, so its trace is held against the filter's list."""
    allowed = set(re.findall(r"SYS_(\w+)", (ROOT / "extract/sandbox.c").read_text())) - {"read"}
    env = {"QEMU_STRACE": "1", "QEMU_LOG_FILENAME": str(tmp_path / "trace")}
    for file in ROOT / "bench/answers/documents/house-guide.docx", ROOT / "README.md":
        assert run(usr / "libexec/shoal/shoal-extract", file, env=env)
        trace = (tmp_path / "trace").read_text(errors="replace")
        *_, pid, after = re.split(r"^(\d+) prctl\((?:22|PR_SET_SECCOMP),.*$", trace,
                                  flags=re.MULTILINE)
        calls = set(re.findall(rf"^{pid} (\w+)\(", after, re.MULTILINE))
        assert "write" in calls and calls <= allowed


def test_the_wheel_needs_no_library_of_debian(tmp_path, tmp_path_factory):
    python = tmp_path_factory.mktemp("conda") / "python"
    run("micromamba", "create", "-y", "-q", "-c", "conda-forge", "--platform", "linux-aarch64",
        "-p", python, f"python={PYTHON_VERSION}")
    (wheel,) = BUILD.glob("packages/shoal-*manylinux*_aarch64.whl")
    zipfile.ZipFile(wheel).extractall(tmp_path)
    script = """if True:
        import shoal
        with shoal.open("data") as db:
            print(db)
        print(open("/proc/self/maps").read())"""
    told = run(python / "bin/python3", "-c", script, cwd=tmp_path,
               env={"HOME": str(tmp_path), "SHOALD_MODELS": "off"})
    assert f"{tmp_path}/shoal.libs/libzstd" in told
    loader = SYSROOT / "usr/lib/aarch64-linux-gnu/ld-linux-aarch64.so.1"
    for program in "bin/shoal", "bin/shoald", "libexec/shoal/shoal-extract":
        needed = re.findall(r"\t(lib\S+)\.so\S* => (\S+)",
                            run(loader, "--list", tmp_path / "shoal/native" / program))
        outside = {name for name, place in needed if not place.startswith(str(tmp_path))}
        assert {"libc"} <= outside <= {"libc", "libm", "libdl", "libpthread", "librt", "libresolv",
                                       "libutil", "libstdc++", "libgcc_s"}
    check_alignment(tmp_path)
