//! Texts in any encoding behind C functions, declared and documented in base/encoding_face.h.
//!
//! Encodings are known by the numbers of Windows' code pages, which every one of them has.

use encoding_rs::*;
use oem_cp::code_table::DECODING_TABLE_CP_MAP;
use std::ffi::c_void;
use std::slice;

const UTF_32LE: u16 = 12000;
const UTF_32BE: u16 = 12001;
const MAC_ROMAN: u16 = 10000;

/// Encodings that browsers know. Where two numbers mean one, the first is the better known.
static BROWSERS: &[(u16, &Encoding)] = &[
    (65001, UTF_8),
    (1200, UTF_16LE),
    (1201, UTF_16BE),
    (1250, WINDOWS_1250),
    (1251, WINDOWS_1251),
    (1252, WINDOWS_1252),
    (1253, WINDOWS_1253),
    (1254, WINDOWS_1254),
    (1255, WINDOWS_1255),
    (1256, WINDOWS_1256),
    (1257, WINDOWS_1257),
    (1258, WINDOWS_1258),
    (874, WINDOWS_874),
    (866, IBM866),
    (932, SHIFT_JIS),
    (936, GBK),
    (949, EUC_KR),
    (950, BIG5),
    (MAC_ROMAN, MACINTOSH),
    (10007, X_MAC_CYRILLIC),
    (20866, KOI8_R),
    (21866, KOI8_U),
    (28591, WINDOWS_1252),
    (28592, ISO_8859_2),
    (28593, ISO_8859_3),
    (28594, ISO_8859_4),
    (28595, ISO_8859_5),
    (28596, ISO_8859_6),
    (28597, ISO_8859_7),
    (28598, ISO_8859_8),
    (38598, ISO_8859_8_I),
    (28599, WINDOWS_1254),
    (28600, ISO_8859_10),
    (28601, WINDOWS_874),
    (28603, ISO_8859_13),
    (28604, ISO_8859_14),
    (28605, ISO_8859_15),
    (28606, ISO_8859_16),
    (50220, ISO_2022_JP),
    (51932, EUC_JP),
    (54936, GB18030),
];

fn browser(page: u16) -> Option<&'static Encoding> {
    BROWSERS.iter().find(|(p, _)| *p == page).map(|(_, e)| *e)
}

fn page_of(encoding: &'static Encoding) -> u16 {
    BROWSERS
        .iter()
        .find(|(_, e)| *e == encoding)
        .map_or(0, |(p, _)| *p)
}

/// `struct slice` of base/slice.h.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct CSlice {
    data: *const u8,
    len: usize,
}

impl CSlice {
    unsafe fn bytes<'a>(self) -> &'a [u8] {
        if self.data.is_null() {
            return &[];
        }
        unsafe { slice::from_raw_parts(self.data, self.len) }
    }
}

/// "Latin_1" and "latin-1" are the same to people.
fn plain(label: &[u8]) -> Vec<u8> {
    label
        .iter()
        .filter(|b| b.is_ascii_alphanumeric())
        .map(u8::to_ascii_lowercase)
        .collect()
}

fn find(given: &[u8]) -> u16 {
    let label = plain(given);
    match label.as_slice() {
        b"utf16" => return 1200,
        b"utf32" | b"utf32le" => return UTF_32LE,
        b"utf32be" => return UTF_32BE,
        b"ascii" | b"usascii" => return 65001,
        b"macroman" => return MAC_ROMAN,
        b"maccyrillic" => return 10007,
        b"uhc" => return 949,
        _ => {}
    }
    if let Some(encoding) = Encoding::for_label(given).or_else(|| Encoding::for_label(&label)) {
        return page_of(encoding);
    }
    if let Some((page, _)) = BROWSERS
        .iter()
        .find(|(_, e)| plain(e.name().as_bytes()) == label)
    {
        return *page;
    }
    let number = ["cp", "ibm", "windows", "oem", "dos", "ms", ""]
        .iter()
        .filter_map(|prefix| {
            std::str::from_utf8(&label)
                .ok()?
                .strip_prefix(prefix)?
                .parse()
                .ok()
        })
        .next();
    number
        .filter(|page| browser(*page).is_some() || is_dos(*page))
        .unwrap_or(0)
}

fn is_dos(page: u16) -> bool {
    DECODING_TABLE_CP_MAP.contains_key(&page)
}

/// The number of the encoding with this label; 0 when there is none.
///
/// # Safety
/// The slice's bytes are readable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn encoding_face_find(label: CSlice) -> u16 {
    find(unsafe { label.bytes() })
}

type Put = unsafe extern "C" fn(arg: *mut c_void, text: CSlice);

const PIECE: usize = 64 << 10;

fn decode_utf_32(bytes: &[u8], page: u16, put: &mut dyn FnMut(&str)) -> usize {
    let mut wrong = usize::from(bytes.len() % 4 != 0);
    for piece in bytes.chunks(PIECE) {
        let mut text = String::with_capacity(PIECE);
        for b in piece.chunks_exact(4) {
            let four = [b[0], b[1], b[2], b[3]];
            let code = if page == UTF_32LE {
                u32::from_le_bytes(four)
            } else {
                u32::from_be_bytes(four)
            };
            text.push(char::from_u32(code).unwrap_or('\u{fffd}'));
            wrong += usize::from(char::from_u32(code).is_none());
        }
        put(&text);
    }
    wrong
}

fn decode_with(encoding: &'static Encoding, bytes: &[u8], put: &mut dyn FnMut(&str)) -> usize {
    let mut decoder = encoding.new_decoder_without_bom_handling();
    let mut text = String::with_capacity(PIECE);
    let mut rest = bytes;
    let mut wrong = 0;
    loop {
        let (result, read) = decoder.decode_to_string_without_replacement(rest, &mut text, true);
        rest = &rest[read..];
        if let DecoderResult::Malformed(..) = result {
            wrong += 1;
            put(&text);
            put("\u{fffd}");
        } else {
            put(&text);
        }
        text.clear();
        if result == DecoderResult::InputEmpty {
            return wrong;
        }
    }
}

/// Hands the text to `put` in pieces of UTF-8 and returns how many places were not in the encoding;
/// U+FFFD stands for each.
///
/// # Safety
/// The slice's bytes are readable, and `page` came from `encoding_face_find`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn encoding_face_decode(
    page: u16,
    bytes: CSlice,
    put: Put,
    arg: *mut c_void,
) -> usize {
    let bytes = unsafe { bytes.bytes() };
    let mut put = |text: &str| unsafe {
        put(
            arg,
            CSlice {
                data: text.as_ptr(),
                len: text.len(),
            },
        )
    };
    if page == UTF_32LE || page == UTF_32BE {
        return decode_utf_32(bytes, page, &mut put);
    }
    if let Some(encoding) = browser(page) {
        return decode_with(encoding, bytes, &mut put);
    }
    let table = &DECODING_TABLE_CP_MAP[&page];
    for piece in bytes.chunks(PIECE) {
        put(&table.decode_string_lossy(piece));
    }
    0
}
