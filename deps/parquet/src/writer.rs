//! Writes points as the columns `id`, one for each vector, `shard_key` if needed, and `payload`.

use crate::vector_pages::{self, VALUE_BYTES};
use crate::{CSlice, Result, array};
use bytes::Bytes;
use parquet::basic::{Compression, LogicalType, Repetition, Type as Physical};
use parquet::data_type::{ByteArray, ByteArrayType, Int64Type};
use parquet::file::metadata::KeyValue;
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::file::writer::{SerializedFileWriter, SerializedRowGroupWriter};
use parquet::schema::types::{ColumnPath, Type, TypePtr};
use std::ffi::{CStr, OsStr, c_char};
use std::fs::File;
use std::io::BufWriter;
use std::sync::Arc;

const FILE_BUFFER_BYTES: usize = 256 << 10;
const OPTIONAL: Repetition = Repetition::OPTIONAL;
const REQUIRED: Repetition = Repetition::REQUIRED;

/// `enum shoal_vector_kind` of client/shoal.h.
#[repr(C)]
#[derive(Clone, Copy)]
#[allow(dead_code, reason = "C makes the values")]
enum Kind {
    Dense,
    Sparse,
    Multi,
}

/// `struct shoal_vectors` of the same header.
#[repr(C)]
struct Vectors {
    name: *const c_char,
    kind: Kind,
    dim: u32,
    present: *const bool,
    values: *const f32,
    indices: *const u32,
    offsets: *const u64,
}

/// `struct parquet_vector` of client/cli/transfer/parquet_face.h, which has the next two too.
#[repr(C)]
struct VectorColumn {
    name: CSlice,
    kind: Kind,
}

#[repr(C)]
pub struct Layout {
    vectors: *const VectorColumn,
    vectors_len: usize,
    has_numbers: bool,
    has_shard_keys: bool,
    metadata_key: CSlice,
    metadata: CSlice,
}

#[repr(C)]
pub struct Rows {
    len: usize,
    numbers: *const u64,
    texts: *const *const c_char,
    vectors: *const *const Vectors,
    shard_keys: *const *const c_char,
    payloads: *const *const c_char,
}

type Output = BufWriter<File>;
type Group<'a> = SerializedRowGroupWriter<'a, Output>;

pub struct Writer {
    file: SerializedFileWriter<Output>,
    kinds: Vec<Kind>,
    has_numbers: bool,
    has_shard_keys: bool,
    room: Vec<u8>,
}

fn leaf(name: &str, how: Repetition, stored: Physical, is: Option<LogicalType>) -> Result<TypePtr> {
    let leaf = Type::primitive_type_builder(name, stored).with_repetition(how);
    Ok(Arc::new(leaf.with_logical_type(is).build()?))
}

fn group(name: &str, how: Repetition, of: &[TypePtr], is: Option<LogicalType>) -> Result<TypePtr> {
    let group = Type::group_type_builder(name).with_repetition(how);
    let group = group.with_fields(of.to_vec()).with_logical_type(is);
    Ok(Arc::new(group.build()?))
}

fn list(name: &str, how: Repetition, element: TypePtr) -> Result<TypePtr> {
    let entry = group("list", Repetition::REPEATED, &[element], None)?;
    group(name, how, &[entry], Some(LogicalType::List))
}

fn vector_column(name: &str, kind: Kind) -> Result<TypePtr> {
    let float = leaf("element", REQUIRED, Physical::FLOAT, None)?;
    match kind {
        Kind::Dense => list(name, OPTIONAL, float),
        Kind::Multi => list(name, OPTIONAL, list("element", REQUIRED, float)?),
        Kind::Sparse => {
            let unsigned = Some(LogicalType::integer(32, false));
            let index = leaf("element", REQUIRED, Physical::INT32, unsigned)?;
            let members = [
                list("indices", REQUIRED, index)?,
                list("values", REQUIRED, float)?,
            ];
            group(name, OPTIONAL, &members, None)
        }
    }
}

unsafe fn schema(layout: &Layout) -> Result<TypePtr> {
    let json = |name| {
        leaf(
            name,
            OPTIONAL,
            Physical::BYTE_ARRAY,
            Some(LogicalType::Json),
        )
    };
    let (stored, id) = match layout.has_numbers {
        true => (Physical::INT64, LogicalType::integer(64, false)),
        false => (Physical::BYTE_ARRAY, LogicalType::String),
    };
    let mut columns = vec![leaf("id", REQUIRED, stored, Some(id))?];
    for vector in unsafe { array(layout.vectors, layout.vectors_len) } {
        columns.push(vector_column(&unsafe { vector.name.text() }, vector.kind)?);
    }
    if layout.has_shard_keys {
        columns.push(json("shard_key")?);
    }
    columns.push(json("payload")?);
    let root = Type::group_type_builder("points").with_fields(columns);
    Ok(Arc::new(root.build()?))
}

fn write_numbers(group: &mut Group, numbers: &[i64]) -> Result<()> {
    let mut column = group.next_column()?.expect("the schema has the column");
    column
        .typed::<Int64Type>()
        .write_batch(numbers, None, None)?;
    Ok(column.close()?)
}

/// The array and each text may be NULL, if the column is optional.
unsafe fn write_texts(group: &mut Group, texts: *const *const c_char, len: usize) -> Result<()> {
    let mut values = Vec::with_capacity(len);
    let mut levels = vec![0; len];
    let texts = unsafe { array(texts, if texts.is_null() { 0 } else { len }) };
    for (text, level) in texts.iter().zip(&mut levels).filter(|(t, _)| !t.is_null()) {
        let bytes = unsafe { CStr::from_ptr(*text) }.to_bytes();
        values.push(ByteArray::from(Bytes::copy_from_slice(bytes)));
        *level = 1;
    }
    let mut column = group.next_column()?.expect("the schema has the column");
    column
        .typed::<ByteArrayType>()
        .write_batch(&values, Some(&levels), None)?;
    Ok(column.close()?)
}

impl Vectors {
    /// Gives point i's part of `values` or `indices`, or None if it lacks the vector.
    unsafe fn row(&self, first: *const u8, i: usize) -> Option<&[u8]> {
        if !self.present.is_null() && !unsafe { *self.present.add(i) } {
            return None;
        }
        let [begin, end] = [i, i + 1].map(|i| match self.kind {
            Kind::Dense => i * self.dim as usize * VALUE_BYTES,
            _ => (unsafe { *self.offsets.add(i) }) as usize * VALUE_BYTES,
        });
        Some(unsafe { array(first.wrapping_add(begin), end - begin) })
    }
}

impl Writer {
    pub unsafe fn create(path: &OsStr, layout: &Layout) -> Result<Writer> {
        let metadata = unsafe { KeyValue::new(layout.metadata_key.text(), layout.metadata.text()) };
        let properties = WriterProperties::builder()
            .set_compression(Compression::SNAPPY)
            .set_dictionary_enabled(false)
            .set_column_dictionary_enabled(ColumnPath::from("shard_key"), true)
            .set_offset_index_disabled(true)
            .set_statistics_enabled(EnabledStatistics::Chunk)
            .set_key_value_metadata(Some(vec![metadata]))
            .build();
        let output = BufWriter::with_capacity(FILE_BUFFER_BYTES, File::create(path)?);
        let vectors = unsafe { array(layout.vectors, layout.vectors_len) };
        Ok(Writer {
            file: SerializedFileWriter::new(output, unsafe { schema(layout) }?, properties.into())?,
            kinds: vectors.iter().map(|vector| vector.kind).collect(),
            has_numbers: layout.has_numbers,
            has_shard_keys: layout.has_shard_keys,
            room: Vec::new(),
        })
    }

    /// Writes one row group.
    pub unsafe fn write(&mut self, rows: &Rows) -> Result<()> {
        let leaves = self.file.schema_descr().columns().to_vec();
        let mut leaves = leaves.into_iter().skip(1);
        let mut group = self.file.next_row_group()?;
        match self.has_numbers {
            true => write_numbers(&mut group, unsafe { array(rows.numbers.cast(), rows.len) })?,
            false => unsafe { write_texts(&mut group, rows.texts, rows.len) }?,
        }
        let columns = unsafe { array(rows.vectors, self.kinds.len()) };
        for (kind, vectors) in self.kinds.iter().zip(columns) {
            let vectors = unsafe { vectors.as_ref() };
            let width = vectors.filter(|_| matches!(kind, Kind::Multi));
            let width = width.map(|v| v.dim as usize);
            let mut write = |first: fn(&Vectors) -> *const u8| {
                let row = |i| vectors.and_then(|v| unsafe { v.row(first(v), i) });
                let cells: Vec<_> = (0..rows.len).map(row).collect();
                let leaf = leaves.next().expect("the schema has each vector");
                vector_pages::write(&mut group, leaf, &cells, width, &mut self.room)
            };
            if let Kind::Sparse = kind {
                write(|v| v.indices.cast())?;
            }
            write(|v| v.values.cast())?;
        }
        if self.has_shard_keys {
            unsafe { write_texts(&mut group, rows.shard_keys, rows.len) }?;
        }
        unsafe { write_texts(&mut group, rows.payloads, rows.len) }?;
        group.close()?;
        Ok(())
    }

    pub fn finish(self) -> Result<()> {
        let output = self.file.into_inner()?;
        Ok(output
            .into_inner()
            .map_err(|e| e.into_error())?
            .sync_all()?)
    }
}
