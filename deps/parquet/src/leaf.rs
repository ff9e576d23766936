//! A leaf of the schema: some rows of one stored column, and a cursor in them.
//!
//! Each entry has a definition level, which counts its ancestors that are there, and a repetition
//! level, which tells the list that it continues. Only an entry of the highest definition level has
//! a value. A row begins at each repetition level 0.

use crate::Result;
use crate::reader::{ArrayCell, NumberType};
use crate::scalar::{self, Meaning};
use parquet::basic::Type as Physical;
use parquet::column::reader::ColumnReader;
use parquet::data_type::{ByteArray, FixedLenByteArray, Int96};
use parquet::schema::types::ColumnDescPtr;
use std::ffi::c_void;

/// Only the list of the column's physical type is used. Half floats are also widened to `floats`.
#[derive(Default)]
struct Values {
    bools: Vec<bool>,
    ints: Vec<i32>,
    longs: Vec<i64>,
    old_timestamps: Vec<Int96>,
    floats: Vec<f32>,
    doubles: Vec<f64>,
    bytes: Vec<ByteArray>,
    fixed: Vec<FixedLenByteArray>,
}

pub struct Leaf {
    pub column: ColumnDescPtr,
    pub meaning: Meaning,
    pub reader: Option<ColumnReader>, // of the current row group
    definitions: Vec<i16>,            // Both are empty if the highest level is 0.
    repetitions: Vec<i16>,
    values: Values,
    entry: usize,
    value: usize,
}

fn emptied<T>(list: &mut Vec<T>) -> &mut Vec<T> {
    list.clear();
    list
}

/// Returns how many levels at the beginning are not 0. The compiler vectorises the first search.
fn count_continued(levels: &[i16]) -> usize {
    const STEP: usize = 32;
    let has_no_zero = |chunk: &&[i16; STEP]| chunk.iter().fold(true, |all, l| all & (*l != 0));
    let skipped = levels.as_chunks().0.iter().take_while(has_no_zero).count() * STEP;
    skipped + levels[skipped..].iter().take_while(|l| **l != 0).count()
}

impl Leaf {
    pub fn new(column: ColumnDescPtr) -> Leaf {
        Leaf {
            meaning: Meaning::of(&column),
            column,
            reader: None,
            definitions: Vec::new(),
            repetitions: Vec::new(),
            values: Values::default(),
            entry: 0,
            value: 0,
        }
    }

    /// Replaces what it holds by the next `rows` rows.
    pub fn load(&mut self, rows: usize) -> Result<()> {
        use ColumnReader::*;
        let d = Some(emptied(&mut self.definitions));
        let r = Some(emptied(&mut self.repetitions));
        let v = &mut self.values;
        let (found, _, _) = match self.reader.as_mut().expect("a row group is open") {
            BoolColumnReader(c) => c.read_records(rows, d, r, emptied(&mut v.bools)),
            Int32ColumnReader(c) => c.read_records(rows, d, r, emptied(&mut v.ints)),
            Int64ColumnReader(c) => c.read_records(rows, d, r, emptied(&mut v.longs)),
            Int96ColumnReader(c) => c.read_records(rows, d, r, emptied(&mut v.old_timestamps)),
            FloatColumnReader(c) => c.read_records(rows, d, r, emptied(&mut v.floats)),
            DoubleColumnReader(c) => c.read_records(rows, d, r, emptied(&mut v.doubles)),
            ByteArrayColumnReader(c) => c.read_records(rows, d, r, emptied(&mut v.bytes)),
            FixedLenByteArrayColumnReader(c) => c.read_records(rows, d, r, emptied(&mut v.fixed)),
        }?;
        if self.meaning == Meaning::Half {
            emptied(&mut v.floats).extend(v.fixed.iter().map(|h| scalar::half_to_float(h.data())));
        }
        (self.entry, self.value) = (0, 0);
        match found == rows {
            true => Ok(()),
            false => Err(format!("the column {} lacks rows", self.column.path()).into()),
        }
    }

    pub fn definition(&self) -> i16 {
        match self.column.max_def_level() {
            0 => 0,
            _ => self.definitions[self.entry],
        }
    }

    /// It is 0 behind the last entry too.
    pub fn repetition(&self) -> i16 {
        self.repetitions.get(self.entry).copied().unwrap_or(0)
    }

    /// Passes an entry without a value.
    pub fn skip(&mut self) {
        self.entry += 1;
    }

    /// Passes an entry, and writes its value as JSON.
    pub fn put(&mut self, out: &mut String) -> Result<()> {
        let (v, i, meaning) = (&self.values, self.value, self.meaning);
        self.entry += 1;
        self.value += 1;
        match self.column.physical_type() {
            Physical::BOOLEAN => {
                out.push_str(if v.bools[i] { "true" } else { "false" });
                Ok(())
            }
            Physical::INT32 => {
                scalar::put_integer(out, v.ints[i].into(), (v.ints[i] as u32).into(), meaning)
            }
            Physical::INT64 => scalar::put_integer(out, v.longs[i], v.longs[i] as u64, meaning),
            Physical::INT96 => {
                let t = v.old_timestamps[i];
                let nanos = (u64::from(t.data()[1]) << 32 | u64::from(t.data()[0])) % 1_000_000_000;
                scalar::put_timestamp(out, t.to_seconds(), nanos as i64, 9)
            }
            Physical::FLOAT => scalar::put_float(out, v.floats[i]),
            Physical::DOUBLE => scalar::put_float(out, v.doubles[i]),
            Physical::BYTE_ARRAY => scalar::put_bytes(out, v.bytes[i].data(), meaning),
            Physical::FIXED_LEN_BYTE_ARRAY => scalar::put_bytes(out, v.fixed[i].data(), meaning),
        }
        .map_err(|e| format!("the column {}: {e}", self.column.path()).into())
    }

    /// Returns how `take_array` gives the values, or None if they are no plain numbers.
    pub fn number_type(&self) -> Option<NumberType> {
        match (self.column.physical_type(), self.meaning) {
            (Physical::FLOAT, _) | (_, Meaning::Half) => Some(NumberType::F32),
            (Physical::DOUBLE, _) => Some(NumberType::F64),
            (Physical::INT32, Meaning::Plain | Meaning::Byte) => Some(NumberType::I32),
            (Physical::INT32, Meaning::Unsigned) => Some(NumberType::U32),
            (Physical::INT64, Meaning::Plain) => Some(NumberType::I64),
            (Physical::INT64, Meaning::Unsigned) => Some(NumberType::U64),
            _ => None,
        }
    }

    /// Returns whether each row has one value of bytes without a meaning.
    pub fn is_blob(&self) -> bool {
        use Physical::{BYTE_ARRAY, FIXED_LEN_BYTE_ARRAY};
        matches!(
            self.column.physical_type(),
            BYTE_ARRAY | FIXED_LEN_BYTE_ARRAY
        ) && self.meaning == Meaning::Plain
            && self.column.max_rep_level() == 0
    }

    /// Passes a row of a column that `is_blob`.
    pub fn take_blob(&mut self) -> ArrayCell {
        let is_there = self.definition() == self.column.max_def_level();
        self.entry += 1;
        if !is_there {
            return ArrayCell::ABSENT;
        }
        let bytes = match self.column.physical_type() {
            Physical::BYTE_ARRAY => self.values.bytes[self.value].data(),
            _ => self.values.fixed[self.value].data(),
        };
        self.value += 1;
        ArrayCell {
            values: bytes.as_ptr().cast(),
            len: bytes.len(),
            rows: 1,
            is_there,
            is_irregular: false,
        }
    }

    /// Passes a row of numbers in one list or in a list of lists. The outer list is there from the
    /// definition level `list_level` on.
    pub fn take_array(&mut self, list_level: i16) -> ArrayCell {
        let end = self.entry + 1 + count_continued(&self.repetitions[self.entry + 1..]);
        let definitions = &self.definitions[self.entry..end];
        let repetitions = &self.repetitions[self.entry..end];
        let highest = self.column.max_def_level();
        let len = definitions
            .iter()
            .fold(0u32, |n, d| n + u32::from(*d == highest)) as usize;
        let is_empty = definitions[0] <= list_level;
        let mut cell = ArrayCell {
            values: self.values_from(self.value, len),
            len,
            rows: 1,
            is_there: definitions[0] >= list_level,
            is_irregular: !is_empty && len != definitions.len(),
        };
        if self.column.max_rep_level() == 2 {
            let mut rows = repetitions.chunk_by(|_, next| *next == 2).map(<[i16]>::len);
            let width = rows.clone().next().unwrap_or(0);
            cell.rows = repetitions.len() / width;
            cell.is_irregular |= rows.any(|len| len != width);
        }
        self.entry = end;
        self.value += len;
        cell
    }

    fn values_from(&self, first: usize, len: usize) -> *const c_void {
        let (v, range) = (&self.values, first..first + len);
        match self.column.physical_type() {
            Physical::INT32 => v.ints[range].as_ptr().cast(),
            Physical::INT64 => v.longs[range].as_ptr().cast(),
            Physical::DOUBLE => v.doubles[range].as_ptr().cast(),
            _ => v.floats[range].as_ptr().cast(),
        }
    }
}
