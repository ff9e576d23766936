//! Reads a file by columns, and gives it row by row: lists of numbers as arrays, and the rest as
//! one JSON object.

use crate::leaf::Leaf;
use crate::scalar::Meaning;
use crate::shape::{PlainList, Shape};
use crate::{CSlice, Result};
use bytes::Bytes;
use parquet::basic::Compression;
use parquet::file::reader::{FileReader, SerializedFileReader};
use std::ffi::c_void;

/// So many rows are decoded at once. Their values and levels should stay in the processor's cache.
const LOADED_ROWS: usize = 32;

/// The members of `enum number_type` (client/cli/transfer/numbers.h) that are used here.
#[repr(C)]
#[derive(Clone, Copy, PartialEq)]
pub enum NumberType {
    F32 = 0,
    F64 = 1,
    I32 = 2,
    I64 = 3,
    U32 = 4,
    U64 = 5,
    U8 = 6,
}

/// `struct array_column` of the same header.
#[repr(C)]
pub struct ArrayColumn {
    name: CSlice,
    number_type: NumberType,
    is_nested: bool,
    is_bytes: bool,
}

/// `struct array_cell` of the same header.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct ArrayCell {
    pub values: *const c_void,
    pub len: usize,
    pub rows: usize,
    pub is_there: bool,
    pub is_irregular: bool,
}

impl ArrayCell {
    pub const ABSENT: ArrayCell = ArrayCell {
        values: std::ptr::null(),
        len: 0,
        rows: 0,
        is_there: false,
        is_irregular: false,
    };
}

pub struct Reader {
    file: SerializedFileReader<Bytes>,
    leaves: Vec<Leaf>,
    shape: Shape, // without the arrays
    arrays: Vec<PlainList>,
    pub columns: Vec<ArrayColumn>, // They borrow the paths of `arrays`.
    next_group: usize,
    rows_in_group: usize, // that are not loaded yet
    rows_loaded: usize,   // and not given yet
    pub fields: String,
    pub cells: Vec<ArrayCell>,
}

fn check_compression(file: &SerializedFileReader<Bytes>) -> Result<()> {
    let groups = file.metadata().row_groups();
    for chunk in groups.iter().flat_map(|group| group.columns()) {
        let name = match chunk.compression() {
            Compression::BROTLI(_) => "Brotli",
            Compression::LZO => "LZO",
            _ => continue,
        };
        return Err(format!(
            "it is compressed by {name}, which is not read; write it again with Snappy or \
             Zstandard, as by duckdb -c \"COPY (FROM 'in.parquet') TO 'out.parquet'\""
        )
        .into());
    }
    Ok(())
}

/// Without names, all lists of numbers are arrays. Bytes are an array only if they are named.
fn choose_arrays(shape: &Shape, leaves: &[Leaf], wanted: Option<&[String]>) -> Vec<PlainList> {
    let mut arrays = Vec::new();
    shape.find_lists("", &mut arrays);
    arrays.retain(|list| leaves[list.leaf].number_type().is_some());
    if let Some(names) = wanted {
        let blobs = leaves.iter().enumerate().filter(|(_, leaf)| leaf.is_blob());
        arrays.extend(blobs.map(|(i, leaf)| PlainList {
            path: leaf.column.path().string(),
            leaf: i,
            level: 0,
        }));
        arrays.retain(|array| names.contains(&array.path));
    }
    arrays
}

impl Reader {
    pub fn open(bytes: &'static [u8], wanted: Option<&[String]>) -> Result<Reader> {
        let file = SerializedFileReader::new(Bytes::from_static(bytes))?;
        check_compression(&file)?;
        let schema = file.metadata().file_metadata().schema_descr();
        let leaves: Vec<Leaf> = schema.columns().iter().cloned().map(Leaf::new).collect();
        let mut shape = Shape::of(schema.root_schema())?;
        let arrays = choose_arrays(&shape, &leaves, wanted);
        shape.remove(&arrays.iter().map(|a| a.leaf).collect::<Vec<_>>());
        let columns = arrays.iter().map(|array| {
            let leaf = &leaves[array.leaf];
            ArrayColumn {
                name: CSlice::of(&array.path),
                number_type: leaf.number_type().unwrap_or(NumberType::U8),
                is_nested: leaf.column.max_rep_level() == 2,
                is_bytes: leaf.is_blob() || leaf.meaning == Meaning::Byte,
            }
        });
        Ok(Reader {
            columns: columns.collect(),
            cells: vec![ArrayCell::ABSENT; arrays.len()],
            file,
            leaves,
            shape,
            arrays,
            next_group: 0,
            rows_in_group: 0,
            rows_loaded: 0,
            fields: String::new(),
        })
    }

    pub fn rows(&self) -> u64 {
        self.file.metadata().file_metadata().num_rows() as u64
    }

    pub fn metadata(&self, key: &str) -> Option<&str> {
        let pairs = self.file.metadata().file_metadata().key_value_metadata()?;
        pairs.iter().find(|pair| pair.key == key)?.value.as_deref()
    }

    /// Returns false at the end of the file.
    fn load(&mut self) -> Result<bool> {
        while self.rows_in_group == 0 {
            if self.next_group == self.file.num_row_groups() {
                return Ok(false);
            }
            let group = self.file.get_row_group(self.next_group)?;
            for (i, leaf) in self.leaves.iter_mut().enumerate() {
                leaf.reader = Some(group.get_column_reader(i)?);
            }
            self.rows_in_group = group.metadata().num_rows().try_into()?;
            self.next_group += 1;
        }
        self.rows_loaded = self.rows_in_group.min(LOADED_ROWS);
        self.rows_in_group -= self.rows_loaded;
        for leaf in &mut self.leaves {
            leaf.load(self.rows_loaded)?;
        }
        Ok(true)
    }

    /// Fills `fields` and `cells`, or returns false at the end of the file.
    pub fn next(&mut self) -> Result<bool> {
        if self.rows_loaded == 0 && !self.load()? {
            return Ok(false);
        }
        self.rows_loaded -= 1;
        self.fields.clear();
        self.shape.put_row(&mut self.leaves, &mut self.fields)?;
        for (array, cell) in self.arrays.iter().zip(&mut self.cells) {
            let leaf = &mut self.leaves[array.leaf];
            *cell = match leaf.is_blob() {
                true => leaf.take_blob(),
                false => leaf.take_array(array.level),
            };
        }
        Ok(true)
    }
}
