//! Mails behind C functions, declared and documented in extract/mail/mime_face.h.

use encodify::rfc2047;
use mail_parser::{Encoding, HeaderForm, HeaderName, MessageParser, MessagePart, PartFlags};
use std::borrow::Cow;
use std::ffi::c_void;
use std::{ptr, slice};

const PARTS_MAX: usize = 100_000;
const HEADERS_MAX: usize = 10 * PARTS_MAX; // of all parts together
const HEADER_BYTES_MAX: usize = 1 << 20; // of one part

type Convert = unsafe extern "C" fn(*mut c_void, Slice, Slice, &mut Slice) -> bool;
type Put = unsafe extern "C" fn(*mut c_void, Slice);

/// `struct slice` of base/slice.h.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct Slice {
    data: *const u8,
    len: usize,
}

impl Slice {
    unsafe fn bytes<'a>(self) -> &'a [u8] {
        if self.len == 0 {
            return &[];
        }
        unsafe { slice::from_raw_parts(self.data, self.len) }
    }
}

impl From<&[u8]> for Slice {
    fn from(bytes: &[u8]) -> Self {
        Slice {
            data: bytes.as_ptr(),
            len: bytes.len(),
        }
    }
}

/// A boxed slice in the form that C knows.
#[repr(C)]
struct Owned<T> {
    data: *mut T,
    len: usize,
}

impl<T> FromIterator<T> for Owned<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let items = Box::into_raw(Box::<[T]>::from_iter(items));
        Owned {
            data: items.cast(),
            len: items.len(),
        }
    }
}

impl<T> Drop for Owned<T> {
    fn drop(&mut self) {
        drop(unsafe { Box::from_raw(ptr::slice_from_raw_parts_mut(self.data, self.len)) });
    }
}

#[repr(C)]
pub struct Part {
    media_type: Owned<u8>,
    charset: Owned<u8>,
    name: Owned<u8>,
    body: Slice,
    parts: Owned<Part>,
    transfer: Encoding,
    is_attached: bool,
    has_id: bool,
    is_flowed: bool,
    deletes_blanks: bool,
}

#[repr(C)]
pub struct Mail {
    subject: Owned<u8>,
    from: Owned<u8>,
    to: Owned<u8>,
    cc: Owned<u8>,
    date: Owned<u8>,
    root: Part,
    is_over_limit: bool,
}

/// The crate takes all bytes in headers for UTF-8 and believes every label. The caller's converter
/// finds out what they are, as it does for bodies.
struct Reader {
    convert: Convert,
    arg: *mut c_void,
}

impl Reader {
    fn text(&self, charset: &[u8], bytes: &[u8]) -> String {
        let mut text = bytes.into();
        if !unsafe { (self.convert)(self.arg, bytes.into(), charset.into(), &mut text) } {
            text = bytes.into();
        }
        String::from_utf8_lossy(unsafe { text.bytes() }).into_owned()
    }

    /// The values of a header, which a mail may have several times.
    fn values(&self, part: MessagePart, name: HeaderName) -> Vec<String> {
        let decode = |raw: String| {
            let convert = |charset: &[u8], bytes: &[u8], out: &mut String| {
                out.push_str(&self.text(charset, bytes));
            };
            rfc2047::decode_text(raw.as_bytes(), convert).into_owned()
        };
        let headers = part.headers().all(name);
        let values = headers.map(|header| decode(self.text(b"", header.raw_value())));
        values.filter(|value| !value.is_empty()).collect()
    }

    /// A parameter may come twice, plain for old programs and with a star for the others. The crate
    /// would mix the two, so the starred one gets a name of its own.
    fn parameter(&self, part: MessagePart, header: HeaderName, name: &str) -> Option<String> {
        let find = |raw: &str, name: &str| {
            let parsed = HeaderForm::ContentType.parse(raw.as_bytes());
            let value = parsed.value().as_content_type()?.attribute(name)?;
            Some(value.to_owned())
        };
        let raw = self.text(b"", part.headers().get(header)?.raw_value());
        find(&raw.replace(&format!("{name}*"), "starred*"), "starred").or_else(|| find(&raw, name))
    }

    fn part(&self, part: MessagePart) -> Part {
        let content = part.content_type();
        let attribute = |name| content.and_then(|c| c.attribute(name)).unwrap_or_default();
        let name = self
            .parameter(part, HeaderName::ContentDisposition, "filename")
            .or_else(|| self.parameter(part, HeaderName::ContentType, "name"));
        Part {
            media_type: media_type(part).bytes().collect(),
            charset: attribute("charset").bytes().collect(),
            name: name.unwrap_or_default().bytes().collect(),
            body: body(part).into(),
            parts: part.children().map(|child| self.part(child)).collect(),
            transfer: part.encoding(),
            is_attached: part
                .content_disposition()
                .is_some_and(|d| d.is_attachment()),
            has_id: part.headers().contains(HeaderName::ContentId),
            is_flowed: attribute("format").eq_ignore_ascii_case("flowed"),
            deletes_blanks: attribute("delsp").eq_ignore_ascii_case("yes"),
        }
    }
}

fn media_type(part: MessagePart<'_>) -> Cow<'static, str> {
    let is_in_digest = |parent: MessagePart| parent.is_content_type("multipart", "digest");
    match part.content_type().map(|c| (c.ctype(), c.subtype())) {
        Some((kind, Some(subtype))) => format!("{kind}/{subtype}").into(),
        None if part.parent().is_some_and(is_in_digest) => "message/rfc822".into(),
        _ => "text/plain".into(),
    }
}

/// A part without a type and an empty line is a text, which the crate has taken for headers.
fn body(part: MessagePart<'_>) -> &[u8] {
    let is_bare = part.parent().is_some()
        && part.content_type().is_none()
        && part.flags().contains(PartFlags::NO_BLANK_LINE);
    if is_bare { part.raw() } else { part.raw_body() }
}

/// # Safety
/// The bytes live until the mail is closed, and `convert` gives a readable slice.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn mime_face_open(
    bytes: Slice,
    convert: Convert,
    arg: *mut c_void,
) -> Option<Box<Mail>> {
    let message = MessageParser::new()
        .max_parts(PARTS_MAX)
        .max_headers(HEADERS_MAX)
        .max_header_values(HEADERS_MAX)
        .max_header_size(HEADER_BYTES_MAX)
        .max_encoded_nesting(0)
        .parse(unsafe { bytes.bytes() })?;
    let reader = Reader { convert, arg };
    let root = message.root_part();
    let first = |name| reader.values(root, name).into_iter().next();
    let all = |name| reader.values(root, name).join(", ").bytes().collect();
    let subject = first(HeaderName::Subject).unwrap_or_default();
    let date = first(HeaderName::Date).unwrap_or_default();
    let limits = PartFlags::LIMIT_REACHED | PartFlags::HEADER_LIMIT;
    Some(Box::new(Mail {
        subject: subject.bytes().collect(),
        from: all(HeaderName::From),
        to: all(HeaderName::To),
        cc: all(HeaderName::Cc),
        date: date.bytes().collect(),
        root: reader.part(root),
        is_over_limit: message.parts().any(|part| part.flags().intersects(limits)),
    }))
}

#[unsafe(no_mangle)]
pub extern "C" fn mime_face_close(mail: Option<Box<Mail>>) {
    drop(mail);
}

/// # Safety
/// The bytes are readable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn mime_face_decode(transfer: u8, bytes: Slice, put: Put, arg: *mut c_void) {
    let decoded = Encoding::from(transfer).decode(unsafe { bytes.bytes() });
    unsafe { put(arg, decoded.as_ref().into()) }
}
