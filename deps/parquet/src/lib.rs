//! Parquet files of points behind C functions, described in client/cli/transfer/parquet_face.h.
//!
//! Rows are read as JSON text, since points come from JSON in the other formats, too; they are
//! written from arrays. A panic of the library, as a damaged file may cause it, becomes an error.

mod json;
mod table;

use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::record::reader::RowIter;
use std::ffi::{CStr, c_char};
use std::fs::File;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::slice;
use table::{CRows, Table};

/// `struct slice` of base/slice.h.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct CSlice {
    data: *const u8,
    len: usize,
}

impl CSlice {
    /// None where the slice has no bytes to point to.
    unsafe fn bytes<'a>(self) -> Option<&'a [u8]> {
        (!self.data.is_null()).then(|| unsafe { slice::from_raw_parts(self.data, self.len) })
    }
}

/// Where a reason goes: `len` bytes, terminated.
#[repr(C)]
pub struct CWhy {
    text: *mut c_char,
    len: usize,
}

impl CWhy {
    unsafe fn tell(&self, text: &str) {
        let mut n = text.len().min(self.len.saturating_sub(1));
        while !text.is_char_boundary(n) {
            n -= 1;
        }
        if self.len > 0 {
            unsafe { text.as_ptr().copy_to_nonoverlapping(self.text.cast(), n) };
            unsafe { *self.text.add(n) = 0 };
        }
    }
}

/// Runs `f`; None when it failed, with the reason told.
unsafe fn guarded<T>(why: &CWhy, f: impl FnOnce() -> Result<T, String>) -> Option<T> {
    let done = catch_unwind(AssertUnwindSafe(f))
        .unwrap_or_else(|_| Err("the file is damaged, or of a kind that is not known".into()));
    match done {
        Ok(value) => Some(value),
        Err(text) => {
            unsafe { why.tell(&text) };
            None
        }
    }
}

pub struct Reader {
    rows: RowIter<'static>,
    json: String,
}

fn open(path: &CStr, rows: &mut u64) -> Result<Box<Reader>, String> {
    let path = path.to_str().map_err(|e| e.to_string())?;
    let file = File::open(path).map_err(|e| e.to_string())?;
    let reader = SerializedFileReader::new(file).map_err(|e| e.to_string())?;
    *rows = reader.metadata().file_metadata().num_rows() as u64;
    Ok(Box::new(Reader {
        rows: RowIter::from_file_into(Box::new(reader)),
        json: String::new(),
    }))
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn parquet_open(
    path: *const c_char,
    rows: &mut u64,
    why: &CWhy,
) -> *mut Reader {
    std::panic::set_hook(Box::new(|_| {})); // the reason is told by the caller
    unsafe { guarded(why, || open(CStr::from_ptr(path), rows)) }
        .map_or(std::ptr::null_mut(), Box::into_raw)
}

/// 1: a row; 0: the end; -1: failed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn parquet_next(reader: &mut Reader, json: &mut CSlice, why: &CWhy) -> i32 {
    let found = unsafe {
        guarded(why, || match reader.rows.next() {
            None => Ok(false),
            Some(Err(e)) => Err(e.to_string()),
            Some(Ok(row)) => {
                reader.json.clear();
                json::put_row(&mut reader.json, &row);
                Ok(true)
            }
        })
    };
    *json = CSlice {
        data: reader.json.as_ptr(),
        len: reader.json.len(),
    };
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
    vectors: *const CSlice,
    vectors_len: usize,
    numbers: bool,
    why: &CWhy,
) -> *mut Table {
    let names = unsafe { slice::from_raw_parts(vectors, vectors_len) }
        .iter()
        .map(|name| {
            String::from_utf8_lossy(unsafe { name.bytes() }.unwrap_or_default()).into_owned()
        })
        .collect();
    unsafe {
        guarded(why, || {
            let path = CStr::from_ptr(path).to_str().map_err(|e| e.to_string())?;
            Table::create(path, names, numbers).map(Box::new)
        })
    }
    .map_or(std::ptr::null_mut(), Box::into_raw)
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn parquet_write(table: &mut Table, rows: &CRows, why: &CWhy) -> bool {
    unsafe { guarded(why, || table.write(rows)) }.is_some()
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn parquet_finish(table: *mut Table, why: &CWhy) -> bool {
    unsafe { guarded(why, || Box::from_raw(table).finish()) }.is_some()
}
