"""Uploaded files: they are read as `shoal ingest` reads them, and their originals are kept like
other data, out of the way of searches, for as long as their documents."""

from __future__ import annotations

import base64
import contextlib
import http.client
import io
import json
import os
import pathlib
import random
import re
import struct
import subprocess
import zipfile
import zlib
from collections.abc import Iterator
from typing import Any
from unittest.mock import ANY
from urllib.parse import quote

import numpy as np
import pytest
from shoald import ALL_ROLES, BIN, Shoald, scaled, until, wait_for_copies

API = "/v1/collections/c"
POINTS = "/collections/c/points"
LIMIT = 16 << 20
Headers = dict[str, str] | None


def pdf(*pages: list[str], padding: int = 0) -> bytes:
    """Pages of 400 x 300 points. Line n of each has its base 40 + 14 n points below the top."""
    objects = [b"<</Type/Catalog/Pages 2 0 R>>", b"<</Type/Pages/Count %d/Kids[%b]>>" % (
        len(pages), b" ".join(b"%d 0 R" % (3 + 2 * i) for i in range(len(pages))))]
    for lines in pages:
        text = "".join(f"BT /F 10 Tf 20 {260 - 14 * n} Td ({line}) Tj ET\n"
                       for n, line in enumerate(lines) if line).encode()
        objects += [b"<</Type/Page/Parent 2 0 R/MediaBox[0 0 400 300]/Contents %d 0 R/Resources<<"
                    b"/Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>>"
                    % (len(objects) + 2),
                    b"<</Length %d>> stream\n%b\nendstream" % (len(text), text)]
    noise = random.Random(1).randbytes(padding)
    objects.append(b"<</Length %d>> stream\n%b\nendstream" % (padding, noise))
    out = bytearray(b"%PDF-1.4\n")
    table = b"xref\n0 %d\n0000000000 65535 f \n" % (len(objects) + 1)
    for number, body in enumerate(objects, 1):
        table += b"%010d 00000 n \n" % len(out)
        out += b"%d 0 obj %b endobj\n" % (number, body)
    return bytes(out) + table + b"trailer <</Root 1 0 R/Size %d>>\nstartxref\n%09d\n%%%%EOF\n" % (
        len(objects) + 1, len(out))


def pdf_of_size(size: int) -> bytes:
    made = pdf(["A large file."], padding=size - 1000)
    return made + b"\n" * (size - len(made))


def archive(**files: bytes) -> bytes:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as z:
        for name, content in files.items():
            z.writestr(name.replace("_", "."), content)
    return packed.getvalue()


def in_two_parts(last: str) -> bytes:
    """Markdown of over a MiB with few words."""
    return b"Plums are blue.\n\n" + b"<!-- %b -->\n\n" % (b"x" * 1000) * 1200 + last.encode()


LEASE = pdf(["The rent is 640 euros each month."], ["", "", "", "Pets are allowed."], [])


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Shoald]]:
    folder = tmp_path_factory.mktemp("files")
    with contextlib.ExitStack() as running:
        first = running.enter_context(Shoald(folder / "a", roles=ALL_ROLES, name="a",
                                             kinds=["embedder"]))
        others = [running.enter_context(Shoald(folder / name, roles="gateway,node", name=name,
                                               join=first.nng)) for name in "bc"]
        first.wait_models()
        yield [first, *others]


@pytest.fixture
def server(nodes: list[Shoald]) -> Iterator[Shoald]:
    nodes[0].ok("PUT", API, {"shard_number": 2, "replication_factor": 1})
    yield nodes[0]
    nodes[0].ok("DELETE", "/collections/c")


def put(server: Shoald, name: str, content: bytes, headers: Headers = None) -> Any:
    return server.ok("PUT", f"{API}/files/{quote(name, safe='')}", content, headers=headers)


def get(server: Shoald, name: str, below: str = "",
        headers: Headers = None) -> tuple[int, bytes, dict[str, str]]:
    with contextlib.closing(http.client.HTTPConnection(server.http, timeout=scaled(60))) as c:
        c.request("GET", f"{API}/files/{quote(name, safe='')}{below}?consistency=majority",
                  headers=headers or {})
        reply = c.getresponse()
        return reply.status, reply.read(), dict(reply.getheaders())


def show(server: Shoald, name: str, part: int = 0) -> Any:
    return server.ok("POST", f"{API}/documents/show", {"document": name, "offset": part})


def stored_bytes(nodes: list[Shoald]) -> int:
    told = json.dumps([node.ok("GET", "/telemetry?details_level=3") for node in nodes])
    return sum(int(n) for n in re.findall(r'"payloads_size_bytes": (\d+)', told))


def shoal(server: Shoald, *words: str, cwd: pathlib.Path | None = None) -> str:
    env = {**os.environ, "SHOALC_URL": "shoal://" + server.nng.removeprefix("tcp://")}
    done = subprocess.run([BIN / "shoal", *words], cwd=cwd, env=env, capture_output=True, text=True,
                          check=False, timeout=scaled(120))
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


def test_a_zip_file_has_its_unicode_names_and_tells_its_methods(server: Shoald) -> None:
    def entry(name: str, path: bytes, crc_of: str | None = None) -> zipfile.ZipInfo:
        info = zipfile.ZipInfo(name)
        field = struct.pack("<BI", 1, zlib.crc32((crc_of or name).encode())) + path
        info.extra = struct.pack("<HHBHH", 0x5455, 1, 0, 0x7075, len(field)) + field
        return info

    def packed(method: int, *entries: str | zipfile.ZipInfo) -> bytes:
        out = io.BytesIO()
        with zipfile.ZipFile(out, "w", method) as z:
            for one in entries:
                z.writestr(one, "Apples.")
        return out.getvalue()

    result = put(server, "names.zip", packed(
        zipfile.ZIP_BZIP2, "tight.txt", entry("a\\_.txt", "a\\Договор.txt".encode()),
        entry("renamed.txt", b"stale.txt", "old.txt"), entry("bad.txt", b"\xff.txt"),
        entry("empty.txt", b"")))
    assert [p["section"] for p in show(server, "names.zip")["passages"]] == [
        "a/Договор.txt", "bad.txt", "empty.txt", "renamed.txt"]
    assert "tight.txt is not read: it is packed by bzip2" in result["warnings"][0]
    for name, content, told in [
            ("a.zip", packed(zipfile.ZIP_BZIP2, "a.txt"), "bzip2"),
            ("a.zip", packed(zipfile.ZIP_LZMA, "a.txt"), "LZMA"),
            ("a.docx", packed(zipfile.ZIP_LZMA, "[Content_Types].xml", "_rels/.rels",
                              "word/document.xml"), "LZMA"),
            ("a.zip", packed(zipfile.ZIP_LZMA, "a.txt").replace(b"\2\0\16\0", b"\2\0\310\0"),
             "an unknown method (ZIP method 200)")]:
        status, refusal = server.call("PUT", f"{API}/files/{name}", content)
        assert status >= 400 and f"packed by {told}" in str(refusal)


def test_an_upload_gives_what_ingest_gives(server: Shoald, tmp_path: pathlib.Path) -> None:
    mail = b"From ada Mon May  1 10:00:00 2023\nFrom: a@example.org\nSubject: %b\n\n%b\n\n"
    files = {"d/lease.pdf": LEASE, "d/t.csv": b"name,age\nAda,36\n", "d/n.md": b"# N\n\nNuts.",
             "d/all.zip": archive(a_txt=b"Apples.", l_pdf=LEASE, bad_pdf=b"%PDF-1.4"),
             "d/in.mbox": mail % (b"One", b"Come at ten.") + mail % (b"Two", b"Come at noon."),
             "d/long.md": in_two_parts("Quinces are yellow.")}

    def documents() -> list[Any]:
        shown = [show(server, name) for name in files] + [show(server, "d/long.md", 1)]
        own = "source", "stored", "version", "created", "updated"
        return [{k: v for k, v in d.items() if k not in own} for d in shown]

    results = {name: put(server, name, content) for name, content in files.items()}
    assert "bad.pdf" in results["d/all.zip"]["warnings"][0]
    assert results["d/long.md"]["chunks"] == 2
    uploaded = documents()
    assert [d.get("pages") for d in uploaded[:4]] == [3, None, None, None]
    assert "noon" in str(uploaded[4]) and "ten" in str(uploaded[4])

    server.ok("POST", f"{API}/documents/delete", {"documents": list(files)})
    (tmp_path / "d").mkdir()
    for name, content in files.items():
        (tmp_path / name).write_bytes(content)
    shoal(server, "ingest", "c", "d", cwd=tmp_path)
    assert get(server, "d/lease.pdf")[0] == 404
    assert "6 documents stored" in shoal(server, "ingest", "c", "d", "--keep-originals",
                                         cwd=tmp_path)
    assert "6 unchanged" in shoal(server, "ingest", "c", "d", "--keep-originals", cwd=tmp_path)
    assert documents() == uploaded
    assert {name: get(server, name)[1] for name in files} == files


def test_a_file_that_cannot_be_read_is_refused_with_its_reason(server: Shoald) -> None:
    put(server, "a.pdf", LEASE)
    for content, reason in ((b"%PDF-1.4", "damaged"), (b"\x7fELF" + bytes(range(256)), "program")):
        status, answer = server.call("PUT", f"{API}/files/a.pdf", content)
        assert status == 422 and reason in answer["status"]["error"]
    assert get(server, "a.pdf")[1] == LEASE
    assert server.call("PUT", f"{API}/files/empty.txt", b"")[0] == 422
    assert server.call("PUT", "/v1/collections/none/files/a.pdf", b"%PDF-1.4")[0] == 422
    assert server.call("GET", "/v1/collections/none")[0] == 404


def test_an_original_is_a_download_and_never_a_page(server: Shoald) -> None:
    name, content = 'web/"é\r\n.html', b"<p>Hello.</p><script>alert(1)</script>"
    assert put(server, name, content)["file"] == {"size": len(content),
                                                  "type": "application/octet-stream"}
    status, body, fields = get(server, name)
    assert (status, body) == (200, content)
    assert fields["Content-Type"] == "application/octet-stream"
    assert fields["Content-Disposition"] == "attachment; filename*=UTF-8''%22%C3%A9%0D%0A.html"
    assert fields["X-Content-Type-Options"] == "nosniff"
    assert "sandbox" in fields["Content-Security-Policy"]
    assert get(server, name, "/pages/1")[0] == 400


def test_init_from_copies_originals_without_an_embedder(server: Shoald) -> None:
    vectors = {"vectors": {"size": 384, "distance": "Cosine"}}
    copy = {**vectors, "init_from": {"collection": "c"}}
    server.ok("DELETE", "/collections/c")
    server.ok("PUT", "/collections/c", vectors)
    put(server, "lease.pdf", LEASE)
    server.ok("PUT", "/collections/copy", copy)
    server.ok("DELETE", "/collections/c")
    server.ok("PUT", "/collections/c", {**vectors, "init_from": {"collection": "copy"}})
    server.ok("DELETE", "/collections/copy")
    assert get(server, "lease.pdf")[:2] == (200, LEASE)


def ink_of(png: bytes) -> Any:
    """Which pixels are dark. Each row is stored as its difference from the one above."""
    width, height = struct.unpack(">II", png[16:24])
    at, data = 8, b""
    while at < len(png):
        end = at + 8 + int.from_bytes(png[at:at + 4], "big")
        assert zlib.crc32(png[at + 4:end]) == int.from_bytes(png[end:end + 4], "big")
        data += png[at + 8:end] if png[at + 4:at + 8] == b"IDAT" else b""
        at = end + 4
    rows = np.frombuffer(zlib.decompress(data), np.uint8).reshape(height, 1 + 3 * width)
    assert (rows[:, 0] == 2).all()
    return np.cumsum(rows[:, 1::3], axis=0, dtype=np.uint8) < 128


def test_the_boxes_of_a_passage_lie_on_its_text_in_the_picture(server: Shoald) -> None:
    assert put(server, "lease.pdf", LEASE)["file"]["type"] == "application/pdf"
    status, png, fields = get(server, "lease.pdf", "/pages/2")
    assert (status, fields["Content-Type"]) == (200, "image/png")
    ink = ink_of(png)
    assert ink.shape == (1350, 1800)
    box = show(server, "lease.pdf")["passages"][0]["boxes"][1]
    inside = ink[int(box["top"] * 1350):int(box["bottom"] * 1350) + 1,
                 int(box["left"] * 1800):int(box["right"] * 1800) + 1]
    assert box["page"] == 2 and inside.size < ink.size / 50 and inside.sum() == ink.sum() > 500
    assert [get(server, "lease.pdf", f"/pages/{n}")[0] for n in (3, 4, 0, "x")] == [
        200, 404, 404, 400]


def test_a_citation_has_the_page_and_the_line_of_its_sentence(server: Shoald) -> None:
    """It is one paragraph and one passage, whose last sentence is the second line of page 2."""
    put(server, "a.pdf", pdf(
        ["Guests arrive by the north gate and leave their bags in the long hall, where",
         "a porter sorts them by their colour and by their weight, before he carries all"],
        ["of them up the narrow stairs to the rooms that lie below the old slate roof.",
         "The harbour opens at seven."]))
    answer = server.ok("POST", f"{API}/ask", {"question": "When does the harbour open?"})
    (passage,), (citation,) = answer["passages"], answer["citations"]
    assert passage["page"] == 1 and [box["page"] for box in passage["boxes"]] == [1, 2]
    (box,) = citation["boxes"]
    assert citation["page"] == box["page"] == 2
    assert 40 / 300 < box["top"] < 54 / 300 < box["bottom"] and box["right"] < 0.5


def test_an_original_is_in_no_count_and_goes_with_its_document(nodes: list[Shoald],
                                                               server: Shoald) -> None:
    large = pdf_of_size(1 << 20)

    def upload(content: bytes = large) -> None:
        document = {"id": "a.md", "data": base64.b64encode(content).decode(), "metadata": {"k": 1}}
        server.ok("PUT", f"{API}/documents", {"documents": [document]})
        assert get(server, "a.md")[1] == content and stored_bytes(nodes) > len(content)

    def assert_gone() -> None:
        assert get(server, "a.md")[0] == 404 and stored_bytes(nodes) < len(large) / 4

    upload()
    assert server.ok("POST", f"{POINTS}/count", {})["count"] == 1
    assert server.ok("GET", "/collections/c")["points_count"] == 1
    assert len(str(server.ok("POST", f"{POINTS}/scroll", {}))) < 2000
    server.ok("POST", f"{API}/documents/delete", {"documents": ["a.md"]})
    assert_gone()
    upload()
    server.ok("POST", f"{POINTS}/delete?wait=true",
              {"filter": {"must": [{"key": "metadata.k", "match": {"value": 1}}]}})
    assert_gone()
    upload()
    server.ok("PUT", f"{API}/documents", {"documents": [{"id": "a.md", "text": "Only a text."}]})
    assert_gone()
    # The first part stays as it is, and with it the point that has the original.
    put(server, "a.md", in_two_parts("First."))
    put(server, "a.md", in_two_parts("Second."))
    assert get(server, "a.md")[1] == in_two_parts("Second.")
    server.ok("PATCH", "/collections/c", {"keep_originals": False})
    stored = put(server, "a.md", in_two_parts("Third."))
    assert stored == {"id": "a.md", "status": "replaced", "version": ANY, "chunks": 2}
    assert_gone()
    assert "file" not in show(server, "a.md")


def test_a_file_over_the_limit_is_stored_without_its_original(nodes: list[Shoald], server: Shoald,
                                                              tmp_path: pathlib.Path) -> None:
    fits, over = pdf_of_size(LIMIT), pdf_of_size(LIMIT + 1)
    warning = "its original is not kept: the limit is 16 MiB"
    assert put(server, "over.pdf", over) == {"id": "over.pdf", "status": "added", "version": ANY,
                                             "chunks": 1, "warnings": [warning]}
    status, answer, _ = get(server, "over.pdf")
    assert status == 404 and b"16 MiB" in answer
    (tmp_path / "fits.pdf").write_bytes(fits)
    (tmp_path / "also.pdf").write_bytes(over)
    said = shoal(server, "ingest", "c", "--keep-originals", "fits.pdf", "also.pdf", cwd=tmp_path)
    assert f"also.pdf: warning: {warning}" in said and "fits.pdf" not in said
    assert all(get(node, "fits.pdf")[1] == fits for node in nodes[:2])  # One asks another process.


def test_tenants_have_originals_of_their_own(server: Shoald) -> None:
    def key(tenant: str, access: str) -> dict[str, str]:
        server.call("PUT", f"/v1/tenants/{tenant}")
        return {"api-key": server.ok("POST", f"/v1/tenants/{tenant}/keys",
                                     {"access": access})["key"]}

    ada, reader, bob = key("ada", "write"), key("ada", "read"), key("bob", "write")
    put(server, "a.pdf", LEASE, ada)
    assert [get(server, "a.pdf", below, bob)[0] for below in ("", "/pages/1")] == [404, 404]
    put(server, "a.pdf", b"This is Bob's.", bob)
    assert get(server, "a.pdf", headers=bob)[1] == b"This is Bob's."
    server.ok("POST", f"{POINTS}/delete?wait=true", {"filter": {}}, headers=bob)
    assert server.call("PUT", f"{API}/files/a.pdf", b"Hers.", headers=reader)[0] == 403
    assert get(server, "a.pdf", headers=reader)[1] == LEASE


def test_originals_survive_backups_splits_replicas_and_restarts(nodes: list[Shoald],
                                                                server: Shoald) -> None:
    # Every second one is large enough to lie in a file of its own.
    files = {f"{n}.txt": b"File number %d." % n + b"\n" * (n % 2 * 20_000) for n in range(8)}

    def originals(node: Shoald) -> dict[str, bytes]:
        return {name: get(node, name)[1] for name in files}

    def cluster() -> Any:
        return server.ok("GET", "/collections/c/cluster")

    for name, content in files.items():
        put(server, name, content)
    backup = server.ok("POST", "/v1/snapshots", {"collection": "c"})["name"]
    server.ok("DELETE", "/collections/c")
    server.ok("POST", f"/v1/snapshots/{backup}/restore", {"collection": "c"})
    assert originals(server) == files

    shoal(server, "cluster", "split", "c/0")
    until(lambda: cluster()["shard_count"] == 3, nodes)
    assert originals(server) == files

    server.ok("PATCH", "/collections/c", {"params": {"replication_factor": 3}})
    until(lambda: [shard["state"] for side in ("local_shards", "remote_shards")
                   for shard in cluster()[side]] == ["Active"] * 9, nodes)
    wait_for_copies(nodes)
    for away in nodes[1:]:
        away.kill()
        until(lambda: originals(server) == files, nodes)
        away.start()
        until(lambda: all(originals(node) == files for node in nodes), nodes)
    server.ok("POST", f"{API}/verify")

    # The gateway gives the node up, and does not learn at once that it is back.
    nodes[1].kill()
    assert server.call("POST", f"{API}/verify")[0] == 503
    nodes[1].start()
    server.ok("POST", f"{API}/verify")
    for node in nodes:
        on_disk = {path.read_bytes() for path in node.data.glob("shards/*/attachments/*")}
        assert on_disk >= {files[f"{n}.txt"] for n in range(1, 8, 2)}
