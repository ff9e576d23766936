"""Files with a scan in them, for the tests of OCR."""

import struct
from pathlib import Path

PICTURE = (Path(__file__).parents[1] / "fuzz/corpus/fuzz_ocr/png-00").read_bytes()
PICTURE_SAYS = "The rent is 640 euros each month."


def letter_with_scan() -> bytes:
    """A PDF file with a typed page, and the picture as its second page."""
    width, height = struct.unpack(">II", PICTURE[16:24])
    at = PICTURE.index(b"IDAT")
    pixels = PICTURE[at + 4:at + 4 + int.from_bytes(PICTURE[at - 4:at], "big")]

    def stream(data: bytes, entries: bytes = b"") -> bytes:
        return b"<<%b/Length %d>> stream\n%b\nendstream" % (entries, len(data), data)

    page = (b"<</Type/Page/Parent 2 0 R/MediaBox[0 0 280 40]/Contents %d 0 R/Resources<</XObject"
            b"<</I 7 0 R>>/Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>>")
    objects = [
        b"<</Type/Catalog/Pages 2 0 R>>", b"<</Type/Pages/Count 2/Kids[3 0 R 4 0 R]>>",
        page % 5, page % 6,
        stream(b"BT /F 12 Tf 10 15 Td (Here is the signed lease.) Tj ET"),
        stream(b"280 0 0 40 0 0 cm /I Do"),
        stream(pixels, b"/Subtype/Image/Width %d/Height %d/ColorSpace/DeviceGray/BitsPerComponent 1"
               b"/Filter/FlateDecode/DecodeParms<</Predictor 15/BitsPerComponent 1/Columns %d>>"
               % (width, height, width)),
    ]
    body = b"".join(b"%d 0 obj %b endobj\n" % pair for pair in enumerate(objects, 1))
    return b"%PDF-1.4\n" + body + b"trailer <</Root 1 0 R>>\n%%EOF\n"
