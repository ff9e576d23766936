//! Writing points: the columns `id`, one list of floats for each vector, and `payload` as JSON.

use crate::CSlice;
use parquet::basic::{Compression, LogicalType, Repetition, Type as Physical};
use parquet::data_type::{ByteArray, ByteArrayType, FloatType, Int64Type};
use parquet::errors::Result;
use parquet::file::properties::WriterProperties;
use parquet::file::writer::{SerializedFileWriter, SerializedRowGroupWriter};
use parquet::schema::types::{Type, TypePtr};
use std::fs::File;
use std::slice;
use std::sync::Arc;

/// `struct parquet_rows` of client/cli/transfer/parquet_face.h.
#[repr(C)]
pub struct CRows {
    len: usize,
    numbers: *const u64,
    uuids: *const CSlice,
    payloads: *const CSlice,
    vectors: *const *const f32,
    dims: *const u32,
}

pub struct Table {
    writer: SerializedFileWriter<File>,
    vectors_len: usize,
    numbers: bool,
}

fn text_column(name: &str, how: Repetition, kind: LogicalType) -> Result<TypePtr> {
    let column = Type::primitive_type_builder(name, Physical::BYTE_ARRAY)
        .with_repetition(how)
        .with_logical_type(Some(kind));
    Ok(Arc::new(column.build()?))
}

fn number_column(name: &str) -> Result<TypePtr> {
    let kind = LogicalType::integer(64, false);
    let column = Type::primitive_type_builder(name, Physical::INT64)
        .with_repetition(Repetition::REQUIRED)
        .with_logical_type(Some(kind));
    Ok(Arc::new(column.build()?))
}

fn vector_column(name: &str) -> Result<TypePtr> {
    let element = Type::primitive_type_builder("element", Physical::FLOAT)
        .with_repetition(Repetition::REQUIRED)
        .build()?;
    let list = Type::group_type_builder("list")
        .with_repetition(Repetition::REPEATED)
        .with_fields(vec![Arc::new(element)])
        .build()?;
    let column = Type::group_type_builder(name)
        .with_repetition(Repetition::OPTIONAL)
        .with_logical_type(Some(LogicalType::List))
        .with_fields(vec![Arc::new(list)]);
    Ok(Arc::new(column.build()?))
}

fn schema(vectors: &[String], numbers: bool) -> Result<TypePtr> {
    let mut columns = vec![if numbers {
        number_column("id")?
    } else {
        text_column("id", Repetition::REQUIRED, LogicalType::String)?
    }];
    for name in vectors {
        columns.push(vector_column(name)?);
    }
    columns.push(text_column(
        "payload",
        Repetition::OPTIONAL,
        LogicalType::Json,
    )?);
    Ok(Arc::new(
        Type::group_type_builder("points")
            .with_fields(columns)
            .build()?,
    ))
}

unsafe fn texts(from: *const CSlice, len: usize) -> (Vec<ByteArray>, Vec<i16>) {
    let all = unsafe { slice::from_raw_parts(from, len) };
    let there = all
        .iter()
        .map(|text| i16::from(unsafe { text.bytes() }.is_some()));
    let values = all.iter().filter_map(|text| unsafe { text.bytes() });
    (
        values.map(|text| ByteArray::from(text.to_vec())).collect(),
        there.collect(),
    )
}

type Group<'a> = SerializedRowGroupWriter<'a, File>;

unsafe fn write_ids(group: &mut Group, rows: &CRows, numbers: bool) -> Result<()> {
    let mut column = group.next_column()?.expect("the schema has ids");
    if numbers {
        let ids = unsafe { slice::from_raw_parts(rows.numbers.cast::<i64>(), rows.len) };
        column.typed::<Int64Type>().write_batch(ids, None, None)?;
    } else {
        let (ids, _) = unsafe { texts(rows.uuids, rows.len) };
        column
            .typed::<ByteArrayType>()
            .write_batch(&ids, None, None)?;
    }
    column.close()
}

/// Levels as the format wants them: 2 for an element, 0 for a row without the vector; a row begins
/// with repetition 0.
unsafe fn write_vector(group: &mut Group, rows: &CRows, n: usize) -> Result<()> {
    let dim = unsafe { *rows.dims.add(n) } as usize;
    let (mut values, mut defined, mut repeated) = (Vec::new(), Vec::new(), Vec::new());
    for vector in unsafe { slice::from_raw_parts(rows.vectors.add(n * rows.len), rows.len) } {
        repeated.push(0);
        if vector.is_null() {
            defined.push(0);
            continue;
        }
        values.extend_from_slice(unsafe { slice::from_raw_parts(*vector, dim) });
        defined.resize(defined.len() + dim, 2);
        repeated.resize(repeated.len() + dim - 1, 1);
    }
    let mut column = group.next_column()?.expect("the schema has each vector");
    let floats = column.typed::<FloatType>();
    floats.write_batch(&values, Some(&defined), Some(&repeated))?;
    column.close()
}

unsafe fn write_payloads(group: &mut Group, rows: &CRows) -> Result<()> {
    let (values, defined) = unsafe { texts(rows.payloads, rows.len) };
    let mut column = group.next_column()?.expect("the schema has payloads");
    column
        .typed::<ByteArrayType>()
        .write_batch(&values, Some(&defined), None)?;
    column.close()
}

impl Table {
    pub fn create(
        path: &str,
        vectors: Vec<String>,
        numbers: bool,
    ) -> std::result::Result<Table, String> {
        let file = File::create(path).map_err(|e| e.to_string())?;
        // A dictionary of floats that hardly repeat costs time and saves nothing.
        let properties = WriterProperties::builder()
            .set_compression(Compression::SNAPPY)
            .set_dictionary_enabled(false)
            .build();
        let writer = schema(&vectors, numbers)
            .and_then(|schema| SerializedFileWriter::new(file, schema, Arc::new(properties)));
        Ok(Table {
            writer: writer.map_err(|e| e.to_string())?,
            vectors_len: vectors.len(),
            numbers,
        })
    }

    /// One row group.
    pub unsafe fn write(&mut self, rows: &CRows) -> std::result::Result<(), String> {
        let mut write = || -> Result<()> {
            let mut group = self.writer.next_row_group()?;
            unsafe { write_ids(&mut group, rows, self.numbers) }?;
            for n in 0..self.vectors_len {
                unsafe { write_vector(&mut group, rows, n) }?;
            }
            unsafe { write_payloads(&mut group, rows) }?;
            group.close().map(|_| ())
        };
        write().map_err(|e| e.to_string())
    }

    pub fn finish(self) -> std::result::Result<(), String> {
        let file = self.writer.into_inner().map_err(|e| e.to_string())?;
        file.sync_all().map_err(|e| e.to_string())
    }
}
