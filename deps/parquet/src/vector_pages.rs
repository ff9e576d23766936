//! Writes a leaf of vectors as finished pages.
//!
//! The library's writer looks at two levels for each component. A vector's levels are only a few
//! runs, and its floats are stored as they lie in memory, since compression hardly shortens them.

use crate::Result;
use bytes::Bytes;
use parquet::basic::{Compression, Encoding};
use parquet::column::page::{CompressedPage, Page, PageWriter};
use parquet::column::writer::ColumnCloseResult;
use parquet::file::metadata::ColumnChunkMetaData;
use parquet::file::writer::{SerializedPageWriter, SerializedRowGroupWriter, TrackedWrite};
use parquet::schema::types::ColumnDescPtr;
use std::io::Write;

const PAGE_BYTES: usize = 256 << 10;
/// Floats and indices both have this size.
pub const VALUE_BYTES: usize = 4;

/// Levels of up to eight bits in the format's run-length encoding.
#[derive(Default)]
struct Runs(Vec<u8>);

impl Runs {
    fn add(&mut self, level: i16, count: usize) {
        if count == 0 {
            return;
        }
        let mut header = count << 1;
        while header >= 0x80 {
            self.0.push(header as u8 | 0x80);
            header >>= 7;
        }
        self.0.extend([header as u8, level as u8]);
    }

    fn put(&self, page: &mut Vec<u8>) {
        page.extend((self.0.len() as u32).to_le_bytes());
        page.extend(&self.0);
    }
}

/// Only the vector itself is optional, so the definition level 0 is a row without it, and 1 is one
/// with an empty list. `width` is the length of the inner lists of a multivector.
fn make_page(column: &ColumnDescPtr, rows: &[Option<&[u8]>], width: Option<usize>) -> Page {
    let (mut repetitions, mut definitions) = (Runs::default(), Runs::default());
    let (mut entries, mut bytes) = (0, 0);
    for row in rows {
        let len = row.map_or(0, |values| values.len() / VALUE_BYTES);
        entries += len.max(1);
        bytes += len * VALUE_BYTES;
        if len == 0 {
            repetitions.add(0, 1);
            definitions.add(row.is_some().into(), 1);
            continue;
        }
        let width = width.unwrap_or(len);
        for list in 0..len / width {
            repetitions.add((list > 0).into(), 1);
            repetitions.add(column.max_rep_level(), width - 1);
        }
        definitions.add(column.max_def_level(), len);
    }
    let mut page = Vec::with_capacity(8 + repetitions.0.len() + definitions.0.len() + bytes);
    repetitions.put(&mut page);
    definitions.put(&mut page);
    rows.iter().flatten().for_each(|row| page.extend(*row));
    Page::DataPage {
        buf: page.into(),
        num_values: entries as u32,
        encoding: Encoding::PLAIN,
        def_level_encoding: Encoding::RLE,
        rep_level_encoding: Encoding::RLE,
        statistics: None,
    }
}

/// Appends the leaf to the group. `room` is memory that one call leaves to the next.
pub fn write<W: Write + Send>(
    group: &mut SerializedRowGroupWriter<W>,
    column: ColumnDescPtr,
    rows: &[Option<&[u8]>],
    width: Option<usize>,
    room: &mut Vec<u8>,
) -> Result<()> {
    let bytes: usize = rows.iter().flatten().map(|row| row.len()).sum();
    let page_rows = (PAGE_BYTES * rows.len() / bytes.max(1)).max(1);
    let mut entries = 0;
    room.clear();
    let mut chunk = TrackedWrite::new(std::mem::take(room));
    let mut pages = SerializedPageWriter::new(&mut chunk);
    for rows in rows.chunks(page_rows) {
        let page = make_page(&column, rows, width);
        let len = page.buffer().len();
        entries += i64::from(page.num_values());
        pages.write_page(CompressedPage::new(page, len))?;
    }
    let chunk = Bytes::from(chunk.into_inner()?);
    let metadata = ColumnChunkMetaData::builder(column)
        .set_encodings(vec![Encoding::PLAIN, Encoding::RLE])
        .set_compression(Compression::UNCOMPRESSED)
        .set_num_values(entries)
        .set_data_page_offset(0)
        .set_total_compressed_size(chunk.len() as i64)
        .set_total_uncompressed_size(chunk.len() as i64)
        .build()?;
    let written = ColumnCloseResult {
        bytes_written: chunk.len() as u64,
        rows_written: rows.len() as u64,
        metadata,
        bloom_filter: None,
        column_index: None,
        offset_index: None,
    };
    group.append_column(&chunk, written)?;
    *room = chunk.into();
    Ok(())
}
