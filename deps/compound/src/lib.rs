//! Compound files behind C functions, declared and documented in extract/office/compound_face.h.

use cfb::CompoundFile;
use std::ffi::{CStr, c_char, c_void};
use std::io::{self, BufRead, Cursor};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::{ptr, slice};

type File = CompoundFile<Cursor<&'static [u8]>>;
type Take = unsafe extern "C" fn(*mut c_void, Slice) -> bool;

#[repr(C)]
pub struct Slice {
    data: *const u8,
    len: usize,
}

impl From<&[u8]> for Slice {
    fn from(bytes: &[u8]) -> Self {
        Slice {
            data: bytes.as_ptr(),
            len: bytes.len(),
        }
    }
}

/// A panic must not reach the caller, which is C.
fn attempt<T>(work: impl FnOnce() -> io::Result<T>) -> Option<T> {
    catch_unwind(AssertUnwindSafe(work)).ok()?.ok()
}

/// # Safety
/// The bytes are not empty, and live until the file is closed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn compound_face_open(bytes: Slice) -> *mut File {
    let bytes = unsafe { slice::from_raw_parts(bytes.data, bytes.len) };
    attempt(|| CompoundFile::open(Cursor::new(bytes)))
        .map_or(ptr::null_mut(), |file| Box::into_raw(Box::new(file)))
}

/// # Safety
/// The file is open, and is not used again.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn compound_face_close(file: *mut File) {
    drop(unsafe { Box::from_raw(file) });
}

/// # Safety
/// The file is open, and the path ends with a NUL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn compound_face_has(file: &File, path: *const c_char) -> bool {
    attempt(|| Ok(file.exists(&*unsafe { CStr::from_ptr(path) }.to_string_lossy()))) == Some(true)
}

/// # Safety
/// The file is open, the path ends with a NUL, and `take` does not use the file.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn compound_face_list(
    file: &File,
    path: *const c_char,
    take: Take,
    arg: *mut c_void,
) -> bool {
    attempt(|| {
        let mut entries = file.read_storage(&*unsafe { CStr::from_ptr(path) }.to_string_lossy())?;
        Ok(entries.all(|entry| unsafe { take(arg, entry.name().as_bytes().into()) }))
    }) == Some(true)
}

/// # Safety
/// The file is open, the path ends with a NUL, and `take` does not use the file.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn compound_face_read(
    file: &mut File,
    path: *const c_char,
    take: Take,
    arg: *mut c_void,
) -> bool {
    attempt(|| {
        let mut stream = file.open_stream(&*unsafe { CStr::from_ptr(path) }.to_string_lossy())?;
        loop {
            let piece = stream.fill_buf()?;
            let len = piece.len();
            if len == 0 || !unsafe { take(arg, piece.into()) } {
                return Ok(len == 0);
            }
            stream.consume(len);
        }
    }) == Some(true)
}
