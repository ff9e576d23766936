"""The wheel on other systems than the one that built it: Debian 11 and 13, a system with Fedora's
places, and one with nothing but glibc 2.28. The first downloads come from the real hub."""

import json
import os
import pathlib
import ssl

import pytest
import roots
import scans
from python_package import NOTES, ROOT
from shoald import MODELS

DEBIAN_CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt"
FEDORA_CERTIFICATES = "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"
SHOAL = "/srv/venv/bin/shoal"
# It also prints how many more filters of seccomp than Python each parser of texts has.
ASK = r"""
import pathlib, re, sys, shoal

def filters(process):
    return int(re.search(r"Seccomp_filters:\s*(\d+)", (process / "status").read_text())[1])

with shoal.open("data") as db:
    db.ingest("notes")
    print(db.ask(sys.argv[1]))
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        if b"\0--parse=" in (process / "cmdline").read_bytes():
            print("filters of a parser:", filters(process) - filters(pathlib.Path("/proc/self")))
"""
LIKE_FEDORA = """
rm -r /etc/ssl /usr/lib/ssl
mkdir /usr/share/tesseract
mv /usr/share/tesseract-ocr/5/tessdata /usr/share/tesseract
cd /usr/lib/*-linux-gnu
cp libtesseract.so.5 /srv/library
rm libtesseract.so.5*
mv /srv/library libtesseract.so.5.5
touch /etc/redhat-release
"""


def trusted_here():
    """This machine may reach the hub through an authority of its own."""
    return pathlib.Path(ssl.get_default_verify_paths().cafile).read_bytes()


def with_files(root, folder, wheel):
    system = roots.System(root, folder, MODELS.resolve())
    system.copy(roots.python(), "/python")
    system.write(f"/srv/{wheel.name}", wheel.read_bytes())
    for name, text in NOTES.items():
        system.write(f"/srv/notes/{name}", text.encode())
    system.write("/srv/notes/lease.pdf", scans.letter_with_scan())
    # Of the default models only the embedders are fetched.
    listed = json.loads((ROOT / "python/models.json").read_text())
    system.write("/srv/list/models.json",
                 json.dumps([model for model in listed if model["kind"] == "embedder"]).encode())
    return system


def debian_with(wheel, release, folder):
    system = with_files(roots.debian(release, "ca-certificates", "tesseract-ocr"), folder, wheel)
    system.run("/python/bin/python3", "-m", "venv", "venv")
    system.run("venv/bin/pip", "install", "--no-index", "--no-compile", wheel.name)
    return system


def check_first_answers(system):
    answer = system.run("venv/bin/python", "-c", ASK, "How much is the rent?",
                        SHOALD_MODELS="/srv/list")
    assert scans.PICTURE_SAYS in answer and "page 2 (OCR)" in answer
    assert "filters of a parser: 1" in answer and "filters of a parser: 0" not in answer
    assert "granite" in system.run("ls", ".local/share/shoal/models")
    answer = system.run(SHOAL, "ask", "./notes", "How much is the rent?", SHOALD_MODELS="/srv/list")
    assert scans.PICTURE_SAYS in answer and "page 2 (OCR)" in answer


@pytest.mark.parametrize("release", ["bullseye", "trixie"])
def test_debian_fetches_a_model_and_answers_from_a_scan(wheel, tmp_path, release):
    system = debian_with(wheel, release, tmp_path)
    system.write(DEBIAN_CERTIFICATES, trusted_here())
    check_first_answers(system)


def test_the_places_of_fedora_do_as_well(wheel, tmp_path):
    system = debian_with(wheel, "trixie", tmp_path)
    system.run("sh", "-euc", LIKE_FEDORA)
    failing = ["sh", "-c", '! "$@" 2>&1', "-"]
    told = system.run(*failing, SHOAL, "model", "pull", "sentence-transformers/all-MiniLM-L6-v2")
    assert "install the package ca-certificates" in told
    system.write(FEDORA_CERTIFICATES, trusted_here())
    check_first_answers(system)
    reader = ["sh", "-c", "venv/lib/*/*/shoal/native/libexec/shoal/shoal-extract notes/lease.pdf"]
    assert scans.PICTURE_SAYS in system.run(*reader, SHOAL_OCR="eng")
    assert "tesseract-langpack-chi_sim" in system.run(*failing, *reader, SHOAL_OCR="chi_sim")


@pytest.mark.skipif(os.uname().machine != "x86_64", reason="the root is for x86-64")
def test_glibc_2_28_is_enough(wheel, tmp_path):
    system = with_files(roots.glibc_2_28(), tmp_path, wheel)
    system.write(FEDORA_CERTIFICATES, trusted_here())
    python = "/python/bin/python3"
    assert system.run(python, "-c", "import os; print(os.confstr('CS_GNU_LIBC_VERSION'))") == (
        "glibc 2.28\n")
    system.run(python, "-m", "pip", "install", "--no-index", "--no-compile", wheel.name)
    question = "When does the harbour open?"
    answer = system.run(python, "-c", ASK, question, SHOALD_MODELS="/srv/list")
    assert "The harbour opens at six." in answer
    assert "filters of a parser: 1" in answer and "filters of a parser: 0" not in answer
    # The command line starts a server, here with all models, and that reads the typed page.
    answer = system.run("/python/bin/shoal", "ask", "./notes", question, SHOALD_MODELS="/given")
    assert "notes/harbour.txt" in answer
    assert "lease.pdf, page 1" in system.run("/python/bin/shoal", "search", "./notes", "lease",
                                             SHOALD_MODELS="/given")
