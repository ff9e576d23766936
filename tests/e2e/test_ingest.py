"""shoal ingest and shoal documents: each file has its result; what is stored follows the folder."""

import base64
import json
import os
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import scans
from shoald import ALL_ROLES, BIN, QUICK_VECTORS, Shoald, scaled, until


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("ingest") / "data", roles=ALL_ROLES,
                args=QUICK_VECTORS) as s:
        s.wait_models()
        yield s


class Folder:
    """A folder of its own with files, and a collection `c`."""

    def __init__(self, server, path):
        self.server, self.path = server, path
        self.env = {**os.environ, "SHOALC_URL": "shoal://" + server.nng.removeprefix("tcp://")}

    def write(self, **files):
        for name, text in files.items():
            file = self.path / name.replace("__", "/").replace("_", ".")
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)
        return self

    def shoal(self, *words, code=0, cwd=None, **more):
        """Standard output and standard error."""
        done = subprocess.run([BIN / "shoal", *map(os.fsencode, words)], cwd=cwd or self.path,
                              env=self.env, capture_output=True, check=False, timeout=scaled(120),
                              **more)
        out, err = (t.decode(errors="replace") for t in (done.stdout, done.stderr))
        assert done.returncode == code, out + err
        return out, err

    def ingest(self, *words, **more):
        return self.shoal("ingest", "c", *words, **more)

    def stored(self):
        """The text of each document."""
        answer = self.server.call("POST", "/collections/c/points/scroll", {"limit": 10000})[1]
        points = (answer.get("result") or {}).get("points", [])
        chunks = sorted((p["payload"] for p in points), key=lambda c: c["chunk"])
        texts = {}
        for chunk in chunks:
            texts[chunk["document"]] = texts.get(chunk["document"], "") + chunk["text"]
        return texts


@pytest.fixture
def here(running, tmp_path):
    yield Folder(running, tmp_path)
    running.call("DELETE", "/collections/c")


def test_each_file_has_its_result(here):
    here.write(d__a_txt="Apples are red.", d__bad_pdf="%PDF-1.4", d__z_txt="Zebras are striped.")
    out, err = here.ingest("d", code=1)
    assert "d/bad.pdf: damaged" in err
    assert out.startswith("2 documents stored") and "1 failed" in out
    assert here.stored() == {"d/a.txt": "Apples are red.", "d/z.txt": "Zebras are striped."}
    out, _ = here.ingest("d", "missing.txt", "d/a.txt", code=1)
    assert "2 unchanged" in out and "2 failed" in out


def test_a_forgotten_name_costs_no_file_in_silence(here):
    here.write(a_txt="Apples are red.", z_txt="Zebras are striped.", c__n_txt="Nuts are hard.")
    _, err = here.shoal("ingest", "a.txt", "z.txt", code=2)
    assert "a.txt is a file" in err
    assert not here.server.ok("GET", "/collections/a.txt/exists")["exists"]
    assert "the folder c is not stored" in here.ingest("z.txt")[1]
    assert "not stored" not in here.ingest("c/n.txt")[1]


def test_what_is_not_stored_is_named(here):
    here.write(d__a_txt="Apples are red.")
    (here.path / "d/photo.jpg").write_bytes(b"\xff\xd8\xff\xe0" + bytes(range(256)))
    out, err = here.ingest("d")  # it happened to lie there
    assert "d/photo.jpg: " in err and "1 files of other kinds left out" in out
    _, err = here.ingest("d/photo.jpg", "nothing.txt", code=1)  # these were asked for
    assert "d/photo.jpg: " in err and "nothing.txt: cannot find it" in err
    assert list(here.stored()) == ["d/a.txt"]


def test_passages_and_citations_of_a_pdf_file_have_their_boxes(here):
    (here.path / "lease.pdf").write_bytes(scans.letter_with_scan())
    here.ingest("lease.pdf")
    # The typed line has 12 points and begins at (10, 15) of a page of 280 x 40.
    box = {"page": 1, "left": 10 / 280, "top": 15.4 / 40, "right": 0.51, "bottom": 27.4 / 40}
    found = here.server.call("POST", "/v1/collections/c/search", {"text": "lease"})[1]["result"]
    typed, scanned = found["passages"][0]["boxes"]
    assert typed == pytest.approx(box, abs=0.01) and scanned["page"] == 2
    question = {"question": "How much is the rent?"}
    answer = here.server.call("POST", "/v1/collections/c/ask", question)[1]["result"]
    assert (answer["citations"][0]["page"], answer["citations"][0]["boxes"]) == (2, [scanned])


def test_a_scan_warns_until_ocr_has_read_it_and_then_is_marked(here):
    (here.path / "lease.pdf").write_bytes(scans.letter_with_scan())
    warning = "lease.pdf: warning: page 2: it has only pictures, and OCR is turned off"
    out, err = here.ingest("lease.pdf", "--ocr", "off")
    assert warning in err and "1 with warnings" in out
    assert warning in here.shoal("documents", "c")[0]
    assert "warning: page 2" in here.shoal("documents", "c", "show", "lease.pdf")[0]
    assert "1 unchanged" in here.ingest("lease.pdf", "--ocr", "off")[0]
    assert "(OCR)" not in here.shoal("search", "c", "lease")[0]
    assert "1 read again" in here.ingest("lease.pdf")[0]
    assert scans.PICTURE_SAYS in here.stored()["lease.pdf"]
    assert "warning" not in here.shoal("documents", "c")[0]
    assert "(OCR)" in here.shoal("ask", "c", "How much is the rent?")[0]
    assert "1 unchanged" in here.ingest("lease.pdf")[0]
    assert "tesseract-ocr-zzz" in here.ingest("lease.pdf", "--ocr", "zzz", code=1)[1]
    assert "deu+eng" in here.ingest("lease.pdf", "--ocr", "../eng", code=1)[1]


def test_files_over_http_have_warnings_and_marks(here):
    api = "/v1/collections/c"
    files = [{"id": "lease", "data": base64.b64encode(scans.letter_with_scan()).decode(),
              "ocr": "off"},
             {"id": "photo", "data": base64.b64encode(scans.PICTURE).decode(), "ocr": "eng"}]
    here.server.ok("PUT", api, {})
    lease, photo = here.server.ok("PUT", f"{api}/documents", {"documents": files})["documents"]
    assert lease["warnings"][0].startswith("page 2: ") and "warnings" not in photo
    assert here.server.ok("GET", f"{api}/documents/lease")["warnings"] == lease["warnings"]
    assert here.server.ok("GET", f"{api}/documents/photo")["passages"][0]["ocr"]
    found = here.server.ok("POST", f"{api}/search", {"text": "rent"})["passages"]
    assert {p["document"]: p.get("ocr") for p in found} == {"photo": True, "lease": None}
    for warnings in (["stale"], []):  # The first part stays as it is.
        for part in ({"part": 0}, {"part": 1, "last": True, "warnings": warnings}):
            document = {"id": "big", "text": "Some text.", "hash": str(warnings), **part}
            here.server.ok("PUT", f"{api}/documents", {"documents": [document]})
        assert here.server.ok("GET", f"{api}/documents/big").get("warnings") == (warnings or None)


def test_what_an_earlier_reader_has_read_is_read_again_if_that_is_better(here):
    here.write(d__a_txt="Apples are red.", d__b_csv="fruit,price\npear,3\n", d__c_md=" \n",
               d__e_txt=" \n")  # An empty note is found by its name.
    assert "d/e.txt: it has no text" in here.ingest("d")[1]
    here.server.ok("POST", "/collections/c/points/payload/delete?wait=true",
                   {"keys": ["reader", "reading_hash"], "filter": {}})
    out, _ = here.ingest("d")
    assert out.startswith("3 documents stored") and "3 read again" in out
    assert "3 unchanged" in here.ingest("d")[0]


def test_a_file_that_became_empty_is_named_when_it_loses_its_text(here):
    here.write(d__a_txt="Apples are red.", d__b_txt="Pears are green.").ingest("d")
    _, err = here.write(d__a_txt="").ingest("d")
    assert "d/a.txt: it has no text any more, so its document is empty" in err
    found = here.server.ok("POST", "/v1/collections/c/search", {"text": "apples"})["passages"]
    assert {p["document"] for p in found} == {"d/b.txt"}
    assert "2 unchanged" in here.ingest("d")[0]


def test_nothing_to_store_makes_no_collection(here):
    (here.path / "photo.jpg").write_bytes(b"\xff\xd8\xff\xe0" + bytes(range(256)))
    here.ingest("photo.jpg", code=1)
    assert here.server.ok("GET", "/collections/c/exists") == {"exists": False}


def test_a_file_is_the_same_document_whatever_way_leads_to_it(here):
    here.write(notes__a_txt="Apples are red.", notes__b_txt="Bread is brown.")
    here.ingest("notes")
    os.symlink(here.path / "notes", here.path / "link")
    for words, cwd in ((["./notes/"], None), ([here.path / "notes"], None), (["link"], None),
                       (["."], here.path / "notes"), (["notes/../notes/a.txt"], None)):
        out, _ = here.ingest(*words, cwd=cwd)
        assert out.startswith("0 documents stored"), words
    (here.path / "notes/a.txt").write_text("Apples are green.")
    here.ingest(here.path / "notes")
    assert here.stored() == {"notes/a.txt": "Apples are green.", "notes/b.txt": "Bread is brown."}


def test_what_an_earlier_program_has_stored_is_known(here):
    """It stored no addresses: its documents are known by their ids."""
    here.write(notes__a_txt="Apples are red.", notes__b_txt="Bread is brown.")
    here.ingest("notes")
    here.server.ok("POST", "/collections/c/points/payload/delete?wait=true",
                   {"keys": ["source", "stored", "size", "embedder", "page", "line"], "filter": {}})
    out, err = here.ingest("notes")
    assert "2 unchanged" in out and err == ""
    (here.path / "notes/a.txt").unlink()
    here.write(notes__b_txt="Bread is white.")
    out, _ = here.ingest("--sync", "notes")
    assert "1 documents stored" in out and "1 removed" in out
    assert here.stored() == {"notes/b.txt": "Bread is white."}


def test_two_files_with_one_path_are_two_documents(here):
    here.write(one__notes__a_txt="Apples are red.", two__notes__a_txt="Ants are small.")
    here.ingest("notes", cwd=here.path / "one")
    here.ingest("notes", cwd=here.path / "two")
    assert here.stored() == {"notes/a.txt": "Apples are red.",
                             str(here.path / "two/notes/a.txt"): "Ants are small."}


def test_what_is_gone_is_named_and_removed_on_demand(here):
    here.write(notes__gate_txt="The code is 4711.", notes__boiler_txt="The boiler is red.",
               other__x_txt="Another folder.")
    here.ingest("notes", "other")
    here.server.ok("PUT", "/v1/collections/c/documents",
                   {"documents": [{"id": "notes", "text": "From elsewhere."}]})
    (here.path / "notes/gate.txt").unlink()
    (here.path / "other/x.txt").unlink()
    _, err = here.ingest("notes")
    assert "notes/gate.txt" in err and "--sync" in err and "x.txt" not in err
    assert len(here.stored()) == 4
    out, err = here.ingest("--sync", "notes")
    assert "1 removed" in out and err == ""
    assert set(here.stored()) == {"notes/boiler.txt", "other/x.txt", "notes"}


def test_a_folder_that_has_come_back_empty_keeps_its_documents_but_an_emptied_one_does_not(here):
    here.write(disk__a_txt="Apples.", disk__b__c_txt="Cherries.", notes__x_txt="X.",
               notes__y_txt="Y.")
    here.ingest("disk", "notes")
    (here.path / "disk").rename(here.path / "unmounted")
    (here.path / "disk").mkdir()
    (here.path / "notes/x.txt").unlink()
    (here.path / "notes/y.txt").unlink()
    out, err = here.ingest("--sync", "disk", "notes", code=1)
    assert err.count("disk: it is empty") == 1 and "notes: it is" not in err
    assert "2 removed" in out and set(here.stored()) == {"disk/a.txt", "disk/b/c.txt"}
    (here.path / "disk/b").mkdir()  # A mount point may lie within the folder.
    assert "disk/b: it is empty" in here.ingest("--sync", "disk", code=1)[1]
    assert set(here.stored()) == {"disk/b/c.txt"}
    (here.path / "disk/b/.keep").touch()
    (note,) = here.ingest("--sync", "disk")[1].splitlines()
    assert note.startswith("shoal: left out as hidden: disk/b/.keep;") and not here.stored()


def test_readers_change_without_storing_again(here):
    def readers():
        body = {"documents": ["d/a.txt", "missing"]}
        page = here.server.call("POST", "/v1/collections/c/documents/list", body)[1]
        return [d.get("readers") for d in page.get("result", page)["documents"]]

    here.write(d__a_txt="Apples.", d__b_txt="Bread.")
    here.ingest("--readers", "user:ada,group:hr", "d")
    assert readers() == [["user:ada", "group:hr"]]
    here.ingest("--readers", "group:CN=Sales,DC=acme,user:ada", "d")
    assert sorted(readers()[0]) == ["group:CN=Sales,DC=acme", "user:ada"]
    assert "2 unchanged" in here.ingest("--readers", "everybody", "d")[0] and readers() == [None]


def test_what_was_moved_is_named(here):
    here.write(old__a_txt="Apples are red.", old__b_txt="Bread is brown.")
    here.ingest("old")
    (here.path / "old").rename(here.path / "new")
    _, err = here.ingest("new")
    assert "old/a.txt: the file is gone" in err and "old/b.txt: the file is gone" in err
    (here.path / "new/a.txt").rename(here.path / "new/c.txt")
    out, err = here.ingest("--sync", "new")
    assert "1 documents stored" in out and "1 removed" in out and "new/a.txt" not in err
    assert set(here.stored()) == {"old/a.txt", "old/b.txt", "new/b.txt", "new/c.txt"}


def test_odd_names_are_no_hindrance(here):
    names = ["new\nline.txt", "caf\udce9.txt", "\x1b[31mred.txt", "-dash.txt", "a b%20c#d.txt",
             "'quote\".txt", "ü" * 100 + ".txt"]
    (here.path / "d").mkdir()
    for i, name in enumerate(names):
        (here.path / "d" / name).write_text(f"File number {i}.")
    out, err = here.ingest("d")
    assert out.startswith(f"{len(names)} documents stored"), err
    assert sorted(here.stored().values()) == sorted(f"File number {i}." for i in range(len(names)))
    out, _ = here.ingest("d")
    assert f"{len(names)} unchanged" in out
    (here.path / "d" / names[2]).unlink()
    _, err = here.ingest("d")
    assert "red.txt" in err and "\x1b" not in err


def test_links_lead_nobody_round_in_circles(here):
    here.write(d__a_txt="Apples are red.")
    for name, to in (("loop", "."), ("up", ".."), ("nowhere.txt", "nothing"), ("b.txt", "a.txt")):
        os.symlink(to, here.path / "d" / name)
    os.mkfifo(here.path / "d/pipe.txt")  # nobody will ever write to it
    out, _ = here.ingest("d")
    assert out.startswith("1 documents stored in 1 chunks")


def test_a_citation_says_where_to_look(here):
    here.write(notes__a_txt="\n\nThe harbour opens at six.\n")
    here.ingest("notes")
    address = f"file://{here.path}/notes/a.txt#3"
    out, _ = here.shoal("search", "c", "When does the harbour open?")
    row = next(r for r in out.splitlines() if "harbour" in r)
    assert "notes/a.txt, line 3" in row and address in row
    out, _ = here.shoal("ask", "c", "When does the harbour open?")
    assert "notes/a.txt, line 3" in out and address in out


def test_standard_input_is_a_file(here):
    here.ingest("-", input=b"Piped text.")
    here.ingest("-", "--name", "report.md", input=b"# Report\n\nAll is well.")
    assert here.stored() == {"stdin": "Piped text.", "report.md": "All is well."}
    out, _ = here.ingest("-", input=b"Piped text.")
    assert "1 unchanged" in out


def test_hidden_files_are_left_out_unless_they_are_named(here):
    here.write(d__a_txt="Apples are red.")
    (here.path / "d/.hidden.txt").write_text("Hidden.")
    here.ingest("d")
    assert list(here.stored()) == ["d/a.txt"]
    here.ingest("d/.hidden.txt")
    here.ingest("--sync", "d", "d/.hidden.txt")
    assert "d/.hidden.txt: the file is left out, and is still stored" in here.ingest("d")[1]
    assert set(here.stored()) == {"d/a.txt", "d/.hidden.txt"}
    here.ingest("--sync", "d")
    assert list(here.stored()) == ["d/a.txt"]


def test_ignore_files_and_patterns_choose_the_files(here):
    here.write(shop__a_md="The basket.", shop__dist__b_txt="A build.", shop__c_txt="A price.")
    (here.path / "shop/old notes.txt").write_text("A draft.")
    here.ingest("shop", "--include", "*.md", "--include", "dist", "--exclude", "old notes.*")
    assert set(here.stored()) == {"shop/a.md", "shop/dist/b.txt"}
    here.write(shop___gitignore="/dist\n", shop__dist__d_txt="Another build.")
    _, err = here.ingest("shop", "--sync", "--exclude", "old notes.*", "--exclude", "a.md")
    assert ("left out by .gitignore: shop/dist/; --include '*' takes all files, "
            "--include PATTERN only those that match") in err
    assert set(here.stored()) == {"shop/c.txt"}


def test_a_file_that_changes_while_it_is_read_is_read_again(here):
    here.write(log_txt="The otter was seen." + "\n" * 10_000_000)  # which takes a moment
    done = threading.Event()
    deadline = time.monotonic() + scaled(60)

    def append():
        with open(here.path / "log.txt", "a") as log:
            while not done.is_set():
                log.write(" ")
                log.flush()

    with ThreadPoolExecutor(1) as pool:
        pool.submit(append)
        try:
            while "it changed while it was read" not in here.ingest("log.txt")[1]:
                assert time.monotonic() < deadline
        finally:
            done.set()
    assert here.ingest("log.txt")[0].startswith("1 documents stored")
    assert "1 unchanged" in here.ingest("log.txt")[0]


def test_two_may_begin_at_once(here):
    here.write(a__a_txt="Apples are red.", b__b_txt="Bread is brown.")
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(here.ingest, ("a", "b")))
    assert len(here.stored()) == 2


def test_an_ingest_that_was_killed_goes_on(here):
    for i in range(150):  # more than a batch has
        here.write(**{f"d__{i}_txt": f"Number {i}."})
    run = subprocess.Popen([BIN / "shoal", "ingest", "c", "d"], cwd=here.path, env=here.env,
                           stderr=subprocess.DEVNULL)
    deadline = time.monotonic() + scaled(60)
    while not here.stored():
        assert run.poll() is None and time.monotonic() < deadline
        time.sleep(0.02)
    run.send_signal(signal.SIGKILL)
    run.wait()
    some = len(here.server.ok("GET", "/v1/collections/c/documents?limit=1000")["documents"])
    assert 0 < some < 150
    out, _ = here.ingest("d")
    assert int(out.split(", ")[1].split()[0]) > 0  # unchanged
    assert len(here.stored()) == 150


def test_a_large_file_is_one_document_in_parts(here):
    def write(*words):
        gap = "\n" * 1_100_000  # more than a part has
        (here.path / "log.txt").write_text(gap.join(f"The {w} was seen." for w in words))

    def listed():
        (document,) = json.loads(here.shoal("--json", "documents", "c")[0])["documents"]
        return document["whole"], document["chunks"]

    write("otter", "heron", "adder")
    out, _ = here.ingest("log.txt")
    assert out.startswith("1 documents stored in 3 chunks") and listed() == (True, 3)
    points = here.server.ok("POST", "/collections/c/points/scroll", {"limit": 9})["points"]
    lines = {p["payload"]["chunk"]: p["payload"]["line"] for p in points}
    assert lines == {0: 1, 1: 1_100_001, 2: 2_200_001}
    assert "1 unchanged" in here.ingest("log.txt")[0]
    write("otter", "mole")
    here.ingest("log.txt")
    assert here.stored() == {"log.txt": "The otter was seen.The mole was seen."}
    assert listed() == (True, 2)
    assert "The mole was seen." in here.shoal("documents", "c", "show", "log.txt")[0]
    here.shoal("documents", "c", "delete", "log.txt")
    assert here.stored() == {}


def test_a_server_that_was_away_is_waited_for(tmp_path):
    with Shoald(tmp_path / "data", roles=ALL_ROLES, kinds=["embedder"]) as server:
        server.wait_models()
        here = Folder(server, tmp_path)
        for i in range(100):
            here.write(**{f"d__{i}_txt": f"Number {i}."})
        run = subprocess.Popen([BIN / "shoal", "ingest", "c", "d"], cwd=tmp_path, env=here.env,
                               stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        deadline = time.monotonic() + scaled(60)
        while not here.stored():
            assert run.poll() is None and time.monotonic() < deadline
            time.sleep(0.01)
        server.kill()
        server.start()
        out, _ = run.communicate(timeout=scaled(120))
        assert run.returncode == 0 and out.startswith("100 documents stored"), out
        assert len(here.stored()) == 100


def test_documents_are_listed_shown_and_deleted(here):
    here.write(notes__a_md="# Apples\n\nApples are red.", notes__b_txt="Bread is brown.")
    here.ingest("notes")
    out, _ = here.shoal("documents", "c")
    header, a, b = out.splitlines()
    assert header.startswith("DOCUMENT") and a.startswith("notes/a.md") and "Apples" in a
    assert b.startswith("notes/b.txt") and "15 B" in b
    documents = json.loads(here.shoal("--json", "documents", "c")[0])["documents"]
    assert [d["id"] for d in documents] == ["notes/a.md", "notes/b.txt"]
    assert documents[0]["source"] == f"file://{here.path}/notes/a.md"
    out, _ = here.shoal("documents", "c", "show", "notes/a.md")
    assert "Apples are red." in out
    out, _ = here.shoal("documents", "c", "show", "a.md", cwd=here.path / "notes")
    assert "Apples are red." in out  # by any path that leads to it
    out, err = here.shoal("documents", "c", "delete", "notes/a.md", "nothing", code=1)
    assert out == "deleted notes/a.md\n" and '"nothing"' in err
    assert list(here.stored()) == ["notes/b.txt"]


def await_stored(here, run, wanted):
    deadline = time.monotonic() + scaled(60)
    while (stored := here.stored()) != wanted:
        assert run.poll() is None and time.monotonic() < deadline, stored
        time.sleep(0.02)


def test_a_folder_is_followed(here):
    here.write(d__a_txt="Apples are red.")
    run = subprocess.Popen([BIN / "shoal", "ingest", "--watch", "c", "d"], cwd=here.path,
                           env=here.env, stdout=subprocess.DEVNULL)
    try:
        await_stored(here, run, {"d/a.txt": "Apples are red."})
        here.write(d__new__deep__b_txt="Bread is brown.")  # in folders that are new, too
        await_stored(here, run, {"d/a.txt": "Apples are red.",
                                 "d/new/deep/b.txt": "Bread is brown."})
        (here.path / "d/.a.swp").write_text("Apples are green.")  # as editors save
        (here.path / "d/.a.swp").rename(here.path / "d/a.txt")
        await_stored(here, run, {"d/a.txt": "Apples are green.",
                                 "d/new/deep/b.txt": "Bread is brown."})
        (here.path / "d/new/deep/b.txt").unlink()
        await_stored(here, run, {"d/a.txt": "Apples are green."})
    finally:
        run.terminate()
        run.wait()


def test_paths_may_overlap_and_links_may_lead_out(here):
    here.write(d__a_txt="Apples.", d__b_log="Logs.", d___gitignore="*.log", far__x_txt="Far.")
    (here.path / "d/near.txt").symlink_to("../far/x.txt")
    assert here.ingest("d/b.log", "d", "d/a.txt")[0].startswith("3 documents stored")
    assert here.stored() == {"d/a.txt": "Apples.", "d/b.log": "Logs.", "d/near.txt": "Far."}
    assert "3 unchanged" in here.ingest("--sync", "far", "d/b.log", "d")[0]


def test_a_path_that_leads_nowhere_is_named_as_it_was_given(here):
    err = here.write(a_txt="Apples.").ingest("", "./b.txt", code=1)[1]
    assert sorted(err.splitlines()) == ["shoal: ./b.txt: cannot find it", "shoal: : cannot find it"]


def test_sync_removes_all_documents_of_a_file_and_none_of_a_pipe(here):
    here.write(a_txt="Apples.", b_txt="Bread.").ingest(".")
    here.ingest("-", input=b"Corn.")
    second = {"id": "second", "text": "Apples.", "source": f"file://{here.path}/a.txt"}
    here.server.ok("PUT", "/v1/collections/c/documents", {"documents": [second]})
    (here.path / "a.txt").unlink()
    assert "2 removed" in here.write(c_txt="Corn.").ingest("--sync", ".")[0]
    assert set(here.stored()) == {"b.txt", "c.txt", "stdin"}


def test_a_watch_follows_named_files_and_spares_what_others_have_replaced(here):
    here.write(d__a_txt="Apples.", d__b_txt="Bread.", e__c_txt="Corn.", one_txt="One.")
    (here.path / "now").symlink_to("d")
    wanted = {"now/a.txt": "Apples.", "now/b.txt": "Bread.", "one.txt": "One."}
    with subprocess.Popen([BIN / "shoal", "ingest", "--watch", "c", "now", "one.txt"],
                          cwd=here.path, env=here.env, stdout=subprocess.PIPE, text=True) as run:
        try:
            assert run.stdout.readline().startswith("3 documents stored")
            assert here.stored() == wanted
            theirs = {"id": "now/a.txt", "text": "Theirs.", "source": "https://example.com/a"}
            here.server.ok("PUT", "/v1/collections/c/documents", {"documents": [theirs]})
            (here.path / "d/a.txt").unlink()
            (here.path / "d/b.txt").unlink()
            until(lambda: "now/b.txt" not in here.stored())
            (here.path / "next").symlink_to("e")
            (here.path / "next").rename(here.path / "now")
            here.write(one_txt="Two.")
            wanted = {"now/a.txt": "Theirs.", "now/c.txt": "Corn.", "one.txt": "Two."}
            until(lambda: here.stored() == wanted)
        finally:
            run.terminate()
