//! Regular expressions behind C functions, declared and documented in
//! rag/compute/regex_face.h.

use regex_automata::{Input, meta::Regex};
use regex_syntax::hir::{Hir, HirKind};
use std::ffi::c_char;
use std::panic::catch_unwind;
use std::{ptr, slice};

#[repr(C)]
pub struct Slice {
    data: *const u8,
    len: usize,
}

/// Counts the characters and anchors of an expression with its repetitions written out.
fn size_of(hir: &Hir) -> usize {
    let inner = hir
        .kind()
        .subs()
        .iter()
        .map(size_of)
        .fold(0, usize::saturating_add);
    match hir.kind() {
        HirKind::Literal(bytes) => bytes.0.len(),
        HirKind::Repetition(r) => inner.saturating_mul(r.max.unwrap_or(r.min).max(1) as usize),
        _ => inner.max(1),
    }
}

fn compile(pattern: &str, ignores_case: bool) -> Result<(Regex, usize), String> {
    let mut parser = regex_syntax::ParserBuilder::new();
    let parsed = parser
        .case_insensitive(ignores_case)
        .nest_limit(64)
        .build()
        .parse(pattern);
    // The lines before the last one of an error repeat the pattern.
    let hir = parsed.map_err(|e| {
        e.to_string()
            .rsplit("error: ")
            .next()
            .unwrap_or("")
            .to_owned()
    })?;
    let regex = Regex::builder()
        .build_from_hir(&hir)
        .map_err(|_| "it is too large")?;
    Ok((regex, size_of(&hir)))
}

/// # Safety
/// The pattern is not empty, and `error` has room for `error_len` bytes, at least one.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn regex_face_new(
    pattern: Slice,
    is_regex: bool,
    ignores_case: bool,
    size: &mut usize,
    error: *mut c_char,
    error_len: usize,
) -> *mut Regex {
    let text = String::from_utf8_lossy(unsafe { slice::from_raw_parts(pattern.data, pattern.len) });
    let text = if is_regex {
        text.into_owned()
    } else {
        regex_syntax::escape(&text)
    };
    // A panic must not reach the caller, which is C.
    match catch_unwind(|| compile(&text, ignores_case)).unwrap_or(Err("it is not valid".into())) {
        Ok((regex, counted)) => {
            *size = counted;
            Box::into_raw(Box::new(regex))
        }
        Err(said) => {
            let len = said.len().min(error_len - 1);
            unsafe { ptr::copy_nonoverlapping(said.as_ptr().cast(), error, len) };
            unsafe { *error.add(len) = 0 };
            ptr::null_mut()
        }
    }
}

/// # Safety
/// The text's pointer is not NULL, and the range lies in the text.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn regex_face_find(
    regex: &Regex,
    text: Slice,
    begin: &mut usize,
    end: &mut usize,
) -> bool {
    let input =
        Input::new(unsafe { slice::from_raw_parts(text.data, text.len) }).range(*begin..*end);
    let Some(found) = regex.find(input) else {
        return false;
    };
    (*begin, *end) = (found.start(), found.end());
    true
}

/// # Safety
/// The expression is not used again.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn regex_face_free(regex: *mut Regex) {
    drop(unsafe { Box::from_raw(regex) });
}
