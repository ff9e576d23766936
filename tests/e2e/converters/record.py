"""Records what real converters answer for a few small files, for test_converter_replies.py.

    record.py files                             makes the files again
    record.py docling http://127.0.0.1:5001     Docling Serve
    record.py tika3 http://127.0.0.1:9998       a Tika server; or tika4

`files` needs python-docx, python-pptx, openpyxl and reportlab. README.md says which programs gave
the present recordings.
"""

import base64
import datetime
import email.message
import json
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

HERE = Path(__file__).parent
FILES = HERE / "files"
AUTHOR = "Ada Marsh"
DATE = datetime.datetime(2024, 3, 5, 12, tzinfo=datetime.UTC)
# What rag/ingest/converter_call.c asks for. The tests compare the two.
DOCLING_OPTIONS = {"to_formats": ["json"], "image_export_mode": "placeholder",
                   "include_images": False}


def make_pdf() -> None:
    from reportlab.pdfgen.canvas import Canvas
    pdf = Canvas(str(FILES / "report.pdf"), pagesize=(600, 800), invariant=True)
    pdf.setTitle("Harbour report")
    pdf.setAuthor(AUTHOR)
    pdf.setSubject("")
    pdf.setDateFormatter(lambda *_: DATE.strftime("D:%Y%m%d%H%M%SZ"))
    for text in "", "The lighthouse opens at nine.", "", "The ferry leaves at noon.", "":
        pdf.drawString(60, 600, text)
        pdf.showPage()
    pdf.save()


def make_slides() -> None:
    from pptx import Presentation
    from pptx.chart.data import CategoryChartData
    from pptx.enum.chart import XL_CHART_TYPE
    deck = Presentation()
    deck.core_properties.author, deck.core_properties.created = AUTHOR, DATE
    for title, text, notes in [("Cranes", "The crane lifts nine tons.", "Mention the inspection."),
                               ("", "", ""), ("Dredging", "The dredger arrives in March.", ""),
                               ("", "The tug waits outside.", ""),
                               ("Draft", "The pilot is dismissed.", "")]:
        slide = deck.slides.add_slide(deck.slide_layouts[1])
        slide.shapes.title.text, slide.placeholders[1].text = title, text
        if notes:
            slide.notes_slide.notes_text_frame.text = notes
    depths = CategoryChartData()
    depths.categories = ["Basin", "Channel"]
    depths.add_series("Depth", [61, 83])
    deck.slides[2].shapes.add_chart(XL_CHART_TYPE.BAR_CLUSTERED, 0, 5000000, 900000, 900000, depths)
    deck.slides[-1].element.set("show", "0")
    deck.save(FILES / "deck.pptx")


def make_sheets() -> None:
    from openpyxl import Workbook
    book = Workbook()
    book.remove(book.active)
    book.properties.creator, book.properties.created = AUTHOR, DATE.replace(tzinfo=None)
    for name, rope, paint in ("Sales 2023", 120, 30), ("Sales 2024", 150, 45), ("Draft", 777, 1):
        sheet = book.create_sheet(name)
        for row in ("Item", "Amount"), ("Rope", rope), ("Paint", paint), ("Total", rope + paint):
            sheet.append(row)
    book["Draft"].sheet_state = "hidden"
    book.save(FILES / "sales.xlsx")


def make_letter() -> None:
    from docx import Document
    letter = Document()
    about = letter.core_properties
    about.author, about.created, about.keywords = AUTHOR, DATE, "mooring, fees"
    letter.sections[0].header.paragraphs[0].text = "Reference HB-2291"
    letter.add_heading("Mooring", 1)
    words = letter.add_paragraph("The volume is a*b*c, and it is ")
    words.add_run("never").bold = True
    words.add_run(" rounded. Причал открыт.")
    letter.add_comment(words.runs[0], "Ask the surveyor.", author="Bo")
    letter.add_heading("Steps", 2)
    for step in "Call the office.", "Pay the fee.":
        letter.add_paragraph(step, "List Number")
    table = letter.add_table(3, 3)
    rows = [("Quay", "Boat", "Fee"), ("North", "Tern <A&B>", "12"), ("", "Gull", "15")]
    for row, texts in zip(table.rows, rows, strict=True):
        for cell, text in zip(row.cells, texts, strict=True):
            cell.text = text
    table.cell(1, 0).merge(table.cell(2, 0))
    letter.save(FILES / "letter.docx")


def make_mail() -> None:
    mail = email.message.EmailMessage()
    mail["From"], mail["To"] = f"{AUTHOR} <ada@example.org>", "bo@example.org"
    mail["Subject"], mail["Date"] = "Winter storage", DATE
    mail.set_content("The shed is free from November.")
    for name in "report.pdf", "damaged.pdf":
        mail.add_attachment((FILES / name).read_bytes(), "application", "pdf", filename=name)
    mail.add_attachment("The gate opens to hunter22.", filename=".env")
    mail.add_attachment("DB_USER=ada\nDB_PASSWORD=hunter22\n", filename="settings.txt")
    (FILES / "mail.eml").write_bytes(mail.as_bytes())


def make_files() -> None:
    FILES.mkdir(exist_ok=True)
    (FILES / "damaged.pdf").write_bytes(b"%PDF-1.4\nThe rest is lost.\n")
    for make in make_pdf, make_slides, make_sheets, make_letter, make_mail:
        make()


def exchange(method: str, url: str, path: str, body: bytes | None = None,
             fields: dict[str, str] | None = None) -> dict[str, Any]:
    request = urllib.request.Request(url + path, body, fields or {}, method=method)
    try:
        reply = urllib.request.urlopen(request, timeout=300)
    except urllib.error.HTTPError as refusal:
        reply = refusal
    with reply:
        return {"method": method, "path": path, "status": reply.status,
                "type": reply.headers["Content-Type"], "body": reply.read().decode()}


def ask_docling(url: str, file: Path) -> list[dict[str, Any]]:
    source = {"kind": "file", "filename": "document" + file.suffix,
              "base64_string": base64.b64encode(file.read_bytes()).decode()}
    said = [exchange("POST", url, "/v1/convert/source/async",
                     json.dumps({"options": DOCLING_OPTIONS, "sources": [source]}).encode(),
                     {"Content-Type": "application/json"})]
    task = json.loads(said[0]["body"])["task_id"]
    while json.loads(said[-1]["body"])["task_status"] in ("pending", "started"):
        state = exchange("GET", url, f"/v1/status/poll/{task}")
        said += [state] * (state != said[-1])
        time.sleep(0.01)
    return [*said, exchange("GET", url, f"/v1/result/{task}")]


def ask_tika(url: str, file: Path) -> list[dict[str, Any]]:
    return [exchange("PUT", url, "/rmeta/xml", file.read_bytes(), {
        "Content-Type": "application/octet-stream", "Accept": "application/json",
        "Content-Disposition": f"attachment; filename=document{file.suffix}"})]


def record(server: str, url: str) -> None:
    ask = ask_docling if server == "docling" else ask_tika
    replies = {file.name: ask(url, file) for file in sorted(FILES.iterdir())}
    (HERE / f"{server}.json").write_text(json.dumps(replies, indent=1, ensure_ascii=False) + "\n")


if __name__ == "__main__":
    if sys.argv[1:] == ["files"]:
        make_files()
    elif len(sys.argv) == 3:
        record(*sys.argv[1:])
    else:
        sys.exit(__doc__)
