//! Parquet files behind C functions, described in client/cli/transfer/parquet_face.h.
//!
//! A panic of the library, as a damaged file may cause it, becomes an error.

mod leaf;
mod reader;
mod scalar;
mod shape;
mod vector_pages;
mod writer;

use reader::{ArrayCell, ArrayColumn, Reader};
use std::ffi::{CStr, OsStr, c_char};
use std::os::unix::ffi::OsStrExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::{ptr, slice};
use writer::{Layout, Rows, Writer};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// C may give NULL for an empty array.
unsafe fn array<'a, T>(first: *const T, len: usize) -> &'a [T] {
    match len {
        0 => &[],
        _ => unsafe { slice::from_raw_parts(first, len) },
    }
}

/// `struct slice` of base/slice.h.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct CSlice {
    data: *const u8,
    len: usize,
}

impl CSlice {
    fn of(text: &str) -> CSlice {
        CSlice {
            data: text.as_ptr(),
            len: text.len(),
        }
    }

    unsafe fn bytes<'a>(self) -> &'a [u8] {
        unsafe { array(self.data, self.len) }
    }

    unsafe fn text(self) -> String {
        String::from_utf8_lossy(unsafe { self.bytes() }).into_owned()
    }
}

/// `struct parquet_why`.
#[repr(C)]
pub struct CWhy {
    text: *mut c_char,
    len: usize,
}

impl CWhy {
    unsafe fn tell(&self, text: &str) {
        let n = text.floor_char_boundary(self.len - 1);
        unsafe { text.as_ptr().copy_to_nonoverlapping(self.text.cast(), n) };
        unsafe { *self.text.add(n) = 0 };
    }
}

/// Runs `f`. After a failure it writes the reason, and returns None.
unsafe fn guarded<T>(why: &CWhy, f: impl FnOnce() -> Result<T>) -> Option<T> {
    catch_unwind(AssertUnwindSafe(f))
        .unwrap_or_else(|_| Err("the file is damaged, or of a kind that is not known".into()))
        .inspect_err(|e| unsafe { why.tell(&e.to_string()) })
        .ok()
}

/// `struct parquet_file`.
#[repr(C)]
pub struct CFile {
    rows: u64,
    arrays: *const ArrayColumn,
    arrays_len: usize,
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn parquet_open(
    bytes: CSlice,
    wanted: *const CSlice,
    wanted_len: usize,
    file: &mut CFile,
    why: &CWhy,
) -> *mut Reader {
    std::panic::set_hook(Box::new(|_| {})); // The caller prints the reason.
    let names: Option<Vec<String>> = (!wanted.is_null()).then(|| {
        let names = unsafe { array(wanted, wanted_len) };
        names.iter().map(|name| unsafe { name.text() }).collect()
    });
    let Some(reader) = (unsafe { guarded(why, || Reader::open(bytes.bytes(), names.as_deref())) })
    else {
        return ptr::null_mut();
    };
    *file = CFile {
        rows: reader.rows(),
        arrays: reader.columns.as_ptr(),
        arrays_len: reader.columns.len(),
    };
    Box::into_raw(Box::new(reader))
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn parquet_metadata(reader: &Reader, key: *const c_char) -> CSlice {
    let key = unsafe { CStr::from_ptr(key) }.to_string_lossy();
    CSlice::of(reader.metadata(&key).unwrap_or_default())
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn parquet_next(
    reader: &mut Reader,
    fields: &mut CSlice,
    cells: &mut *const ArrayCell,
    why: &CWhy,
) -> i32 {
    let found = unsafe { guarded(why, || reader.next()) };
    *fields = CSlice::of(&reader.fields);
    *cells = reader.cells.as_ptr();
    found.map_or(-1, i32::from)
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn parquet_close(reader: *mut Reader) {
    if !reader.is_null() {
        drop(unsafe { Box::from_raw(reader) });
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn parquet_create(
    path: *const c_char,
    layout: &Layout,
    why: &CWhy,
) -> *mut Writer {
    let path = OsStr::from_bytes(unsafe { CStr::from_ptr(path) }.to_bytes());
    unsafe { guarded(why, || Writer::create(path, layout).map(Box::new)) }
        .map_or(ptr::null_mut(), Box::into_raw)
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn parquet_write(writer: &mut Writer, rows: &Rows, why: &CWhy) -> bool {
    unsafe { guarded(why, || writer.write(rows)) }.is_some()
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn parquet_finish(writer: *mut Writer, why: &CWhy) -> bool {
    unsafe { guarded(why, || Box::from_raw(writer).finish()) }.is_some()
}
