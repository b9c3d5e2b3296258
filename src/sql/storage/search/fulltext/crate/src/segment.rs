//! Stores a tantivy index of one segment as a string of bytes, and opens it in place.
//!
//! The bytes are the analyzer's name and then the files of `FILES`. Each part is preceded by its
//! length, as a little-endian 64-bit number.

use std::io::{self, ErrorKind::Unsupported};
use std::path::Path;
use std::sync::Arc;

use tantivy::columnar::ColumnValues;
use tantivy::directory::error::{DeleteError, OpenReadError, OpenWriteError};
use tantivy::directory::{FileHandle, RamDirectory, WatchCallback, WatchHandle, WritePtr};
use tantivy::schema::{FAST, Field, IndexRecordOption, Schema, TextFieldIndexing, TextOptions};
use tantivy::{
    Directory, Index, IndexSettings, InvertedIndexReader, SegmentReader, SingleSegmentIndexWriter, TantivyDocument,
};

use crate::analyzer::Analyzer;
use crate::{Error, Result};

const TEXT: Field = Field::from_field_id(0);
const OFFSET: Field = Field::from_field_id(1);
const LENGTH: Field = Field::from_field_id(2);
const FILES: [&str; 6] = ["meta.json", "term", "idx", "pos", "fast", "fieldnorm"];
/// tantivy sizes its hash table from this, and grows it as needed.
const INITIAL_MEMORY_BYTES: usize = 1 << 20;

pub struct Builder {
    analyzer_name: String,
    analyzer: Analyzer,
    directory: RamDirectory,
    writer: SingleSegmentIndexWriter,
    last_offset: Option<u64>,
}

impl Builder {
    pub fn new(analyzer_name: &str) -> Result<Self> {
        let analyzer = Analyzer::named(analyzer_name)?;
        // tantivy's field norms are rounded, whereas statistics must add up exactly.
        let indexing = TextFieldIndexing::default()
            .set_tokenizer("whitespace")
            .set_fieldnorms(false)
            .set_index_option(IndexRecordOption::WithFreqsAndPositions);
        let mut schema = Schema::builder();
        schema.add_text_field("text", TextOptions::default().set_indexing_options(indexing));
        schema.add_u64_field("offset", FAST);
        schema.add_u64_field("length", FAST);
        let directory = RamDirectory::create();
        let writer = Index::builder()
            .schema(schema.build())
            .settings(IndexSettings { docstore_compress_dedicated_thread: false, ..Default::default() })
            .single_segment_index_writer(directory.clone(), INITIAL_MEMORY_BYTES)?;
        Ok(Self { analyzer_name: analyzer_name.into(), analyzer, directory, writer, last_offset: None })
    }

    /// Returns the memory in use, in bytes.
    pub fn add(&mut self, offset: u64, text: &str) -> Result<usize> {
        assert!(self.last_offset.replace(offset) < Some(offset), "offsets must ascend");
        let (mut joined, mut length) = (String::new(), 0);
        self.analyzer.visit_windows(text, 0, |words, count| {
            joined += &words.joined;
            length += count;
        })?;
        let mut document = TantivyDocument::with_capacity(joined.len() + 32);
        document.add_text(TEXT, &joined);
        document.add_u64(OFFSET, offset);
        document.add_u64(LENGTH, length as u64);
        self.writer.add_document(document)?;
        Ok(self.writer.mem_usage() + self.directory.total_mem_usage())
    }

    pub fn finish(self) -> Result<Vec<u8>> {
        let id = self.writer.finalize()?.searchable_segment_ids()?[0].uuid_string();
        let mut bytes = Vec::with_capacity(self.directory.total_mem_usage());
        let mut append = |part: &[u8]| {
            bytes.extend((part.len() as u64).to_le_bytes());
            bytes.extend(part);
        };
        append(self.analyzer_name.as_bytes());
        for name in FILES {
            let path = if name.contains('.') { name.into() } else { format!("{id}.{name}") };
            append(&self.directory.open_read(Path::new(&path))?.read_bytes()?);
        }
        Ok(bytes)
    }
}

pub struct Segment {
    pub analyzer: Analyzer,
    pub document_count: u32,
    pub postings: Arc<InvertedIndexReader>,
    pub offsets: Arc<dyn ColumnValues>,
    pub lengths: Arc<dyn ColumnValues>,
}

impl Segment {
    pub fn open(mut bytes: &'static [u8]) -> Result<Self> {
        let mut next_part = || {
            let (length, rest) = bytes.split_first_chunk()?;
            let part;
            (part, bytes) = rest.split_at_checked(u64::from_le_bytes(*length) as usize)?;
            Some(part)
        };
        let parts: Option<Vec<_>> = (0..=FILES.len()).map(|_| next_part()).collect();
        let parts = parts.ok_or_else(|| Error::Corrupt("the segment is truncated".into()))?;
        let segments = Index::open(Files(parts[1..].to_vec()))?.searchable_segments()?;
        let reader = SegmentReader::open(&segments[0])?;
        Ok(Self {
            analyzer: Analyzer::named(str::from_utf8(parts[0])?)?,
            document_count: reader.max_doc(),
            postings: reader.inverted_index(TEXT)?,
            offsets: reader.fast_fields().u64("offset")?.first_or_default_col(0),
            lengths: reader.fast_fields().u64("length")?.first_or_default_col(0),
        })
    }
}

/// A read-only directory with the contents of `FILES`.
#[derive(Clone, Debug)]
struct Files(Vec<&'static [u8]>);

impl Files {
    fn find(&self, path: &Path) -> Result<&'static [u8], OpenReadError> {
        // The document store has no fields but takes space for each document, so it is left out.
        // tantivy opens it and never reads it, so any other file can take its place.
        let name = path.to_string_lossy().replace(".store", ".fieldnorm");
        let index = FILES.iter().position(|file| name.ends_with(file));
        index.map(|index| self.0[index]).ok_or_else(|| OpenReadError::FileDoesNotExist(path.into()))
    }
}

impl Directory for Files {
    fn get_file_handle(&self, path: &Path) -> Result<Arc<dyn FileHandle>, OpenReadError> {
        Ok(Arc::new(self.find(path)?))
    }
    fn exists(&self, path: &Path) -> Result<bool, OpenReadError> {
        Ok(self.find(path).is_ok())
    }
    fn atomic_read(&self, path: &Path) -> Result<Vec<u8>, OpenReadError> {
        Ok(self.find(path)?.to_vec())
    }
    fn delete(&self, path: &Path) -> Result<(), DeleteError> {
        Err(DeleteError::IoError { io_error: Arc::new(Unsupported.into()), filepath: path.into() })
    }
    fn open_write(&self, path: &Path) -> Result<WritePtr, OpenWriteError> {
        Err(OpenWriteError::wrap_io_error(Unsupported.into(), path.into()))
    }
    fn atomic_write(&self, _: &Path, _: &[u8]) -> io::Result<()> {
        Err(Unsupported.into())
    }
    fn sync_directory(&self) -> io::Result<()> {
        Ok(())
    }
    fn watch(&self, _: WatchCallback) -> tantivy::Result<WatchHandle> {
        Ok(WatchHandle::empty())
    }
}
