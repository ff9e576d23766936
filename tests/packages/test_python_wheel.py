"""The wheel of `make wheel`: it needs little of the system, and has the licences of what it has."""

import pathlib
import re

from hub_mirror import Mirror
from python_package import ROOT, Home, run

OF_EVERY_SYSTEM = {"libc", "libm", "libdl", "libpthread", "librt", "libresolv", "libutil",
                   "libstdc++", "libgcc_s"}
SEARCH = 'import shoal; db = shoal.open("data"); db.ingest("notes"); print(db.search("harbour")[0])'


def test_auditwheel_confirms_the_tag(wheel):
    tools = pathlib.Path(run(ROOT / "deps/venv.sh", "build", ROOT / "python/wheel.txt").strip())
    told = " ".join(run(tools / "bin/auditwheel", "show", wheel).split())
    assert int(re.search(r'following platform tag: "manylinux_2_(\d+)_', told)[1]) <= 28, told


def test_the_wheel_stands_alone(wheel, tmp_path):
    home = Home(tmp_path, "--no-index", wheel)
    assert "harbour.txt" in home.run(home.python, "-c", SEARCH)
    command = home.python.parent / "shoal"
    assert "notes/harbour.txt" in home.run(command, "ask", "./notes", "When does the harbour open?")

    programs = [file for folder in ("bin", "lib", "libexec/shoal")
                for file in (home.packages / "shoal/native" / folder).iterdir()]
    needed = re.findall(r"(\S+)\.so\S* => (\S+)", run("ldd", *programs, env=home.env))
    outside = {name for name, place in needed
               if not pathlib.Path(place).is_relative_to(home.packages)}
    assert "libc" in outside and outside <= OF_EVERY_SYSTEM

    licences = next(home.packages.glob("shoal-*.dist-info")) / "licenses/bundled"
    index = (licences / "README.txt").read_text()
    bundled = [re.sub(r"-[0-9a-f]{8}", "", f.name) for f in home.packages.glob("shoal.libs/*")]
    assert any(name.startswith("libexpat") for name in bundled)
    bundled.remove("libshoalcompat.so")
    for name in bundled:
        (folder,) = re.findall(rf"^(\S+): {re.escape(name)},", index, re.MULTILINE)
        assert (licences / folder / "copyright").stat().st_size > 0
    for pattern in ("pdfium/pdfium.txt", "faiss/*", "nng/*", "mbedtls/*", "crates/raft-*/*",
                    "common/LGPL-2.1", "linked.txt"):
        assert list(licences.glob(pattern)), pattern


def test_the_first_answer_fetches_its_models_through_the_redirecting_hub(wheel, tmp_path):
    home = Home(tmp_path, wheel)
    with Mirror() as hub:
        hub.serve(home)
        answer = home.run("venv/bin/shoal", "ask", "./notes", "When does the harbour open?")
    assert "The harbour opens at six." in answer and "notes/harbour.txt" in answer
    assert hub.storage_asked
