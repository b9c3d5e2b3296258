//! The C interface, which ../../library.cc calls. Every function returns a `Reply`, and none lets
//! a panic escape. The caller guarantees that pointers are valid, and that it shares no builder
//! between threads.

mod analyzer;
mod query;
mod search;
mod segment;

use std::any::Any;
use std::borrow::Cow;
use std::cell::Cell;
use std::ffi::c_void;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use analyzer::Analyzer;
use query::Query;
use search::Scope;
use segment::{Builder, Segment};

/// Raise this when a segment's layout or the words of any text change. Indexes are then rebuilt.
const FORMAT_VERSION: u32 = 2;

enum Error {
    UnknownAnalyzer(String),
    InvalidQuery(String),
    Corrupt(String),
    Cancelled,
}

impl<E: std::error::Error> From<E> for Error {
    fn from(error: E) -> Self {
        Self::Corrupt(error.to_string())
    }
}

type Result<T, E = Error> = std::result::Result<T, E>;
type Object = Box<dyn Any>;

thread_local! {
    /// The flag that cancels this thread's calls. The caller keeps it alive while it is set.
    static CANCELLED: Cell<Option<&'static AtomicBool>> = const { Cell::new(None) };
}

fn check_cancellation() -> Result<()> {
    if CANCELLED.get().is_some_and(|flag| flag.load(Relaxed)) { Err(Error::Cancelled) } else { Ok(()) }
}

#[repr(C)]
struct Slice<T> {
    data: *const T,
    size: usize,
}

impl<T> Slice<T> {
    fn get(&self) -> &'static [T] {
        if self.size == 0 { &[] } else { unsafe { std::slice::from_raw_parts(self.data, self.size) } }
    }
}

impl Slice<u8> {
    fn text(&self) -> Cow<'_, str> {
        // The strict conversion is several times faster.
        str::from_utf8(self.get()).map_or_else(|_| String::from_utf8_lossy(self.get()), Cow::from)
    }
}

#[repr(C)]
struct Reply {
    /// 0, or an `ErrorCode` of query.h. The bytes are then the message.
    error: u64,
    number: u64,
    bytes: Slice<u8>,
    /// A new object, or the owner of the bytes. The caller frees it unless it is null.
    object: *mut Object,
}

impl Reply {
    fn number(number: u64) -> Self {
        let bytes = Slice { data: std::ptr::null(), size: 0 };
        Self { error: 0, number, bytes, object: std::ptr::null_mut() }
    }

    fn object(object: impl Any) -> Self {
        Self { object: Box::into_raw(Box::new(Box::new(object))), ..Self::number(0) }
    }

    fn array<T: 'static>(items: Vec<T>) -> Self {
        let bytes = Slice { data: items.as_ptr().cast(), size: size_of_val(&items[..]) };
        Self { bytes, ..Self::object(items) }
    }
}

#[repr(C)]
struct RawScope {
    from: u64,
    to: u64,
    filter: Option<extern "C" fn(*mut c_void, u64) -> bool>,
    context: *mut c_void,
}

impl RawScope {
    fn with<T>(&self, run: impl FnOnce(&Scope) -> T) -> T {
        let filter = self.filter.map(|filter| move |offset| filter(self.context, offset));
        run(&Scope { offsets: self.from..self.to, filter: filter.as_ref().map(|filter| filter as _) })
    }
}

fn guarded(body: impl FnOnce() -> Result<Reply>) -> Reply {
    let (error, message) = match catch_unwind(AssertUnwindSafe(body)) {
        Ok(Ok(reply)) => return reply,
        Ok(Err(Error::UnknownAnalyzer(message))) => (1, message),
        Ok(Err(Error::InvalidQuery(message))) => (2, message),
        Ok(Err(Error::Corrupt(message))) => (3, format!("the full-text index failed: {message}")),
        Ok(Err(Error::Cancelled)) => (4, "the search was cancelled".into()),
        Err(_) => (3, "the full-text library failed; the node's log has the reason".into()),
    };
    Reply { error, ..Reply::array(message.into_bytes()) }
}

fn cast<T: 'static>(object: &Object) -> &T {
    object.downcast_ref().expect("the object has another type")
}

fn builder_in(object: &mut Object) -> &mut Option<Builder> {
    object.downcast_mut().expect("the object is not a builder")
}

macro_rules! export {
    ($(fn $name:ident($($parameter:ident: $type:ty),*) $body:block)*) => {$(
        #[unsafe(no_mangle)]
        extern "C" fn $name($($parameter: $type),*) -> Reply {
            guarded(|| Ok($body))
        }
    )*};
}

export! {
    fn dlog_fulltext_free(object: *mut Object) {
        drop(unsafe { Box::from_raw(object) });
        Reply::number(0)
    }
    fn dlog_fulltext_watch(flag: Option<&'static AtomicBool>) {
        CANCELLED.set(flag);
        Reply::number(0)
    }
    fn dlog_fulltext_version() {
        // The compiler's Unicode tables decide what a letter is.
        let (major, minor, _) = char::UNICODE_VERSION;
        Reply::array(format!("{FORMAT_VERSION} unicode {major}.{minor}").into_bytes())
    }
    fn dlog_fulltext_parse(text: Slice<u8>, analyzer: Slice<u8>) {
        Reply::object(Query::parse(&text.text(), Analyzer::named(&analyzer.text())?)?)
    }
    fn dlog_fulltext_matches(query: &Object, text: Slice<u8>) {
        Reply::number(cast::<Query>(query).matches(&text.text())?.into())
    }
    fn dlog_fulltext_score(query: &Object, text: Slice<u8>, statistics: Slice<u64>) {
        Reply::number(cast::<Query>(query).score(&text.text(), statistics.get())?.to_bits())
    }
    fn dlog_fulltext_count(query: &Object, text: Slice<u8>) {
        Reply::array(cast::<Query>(query).statistics(&text.text())?)
    }
    fn dlog_fulltext_occurrences(query: &Object, text: Slice<u8>) {
        // Replacing invalid bytes would shift the positions.
        let spans = cast::<Query>(query).occurrences(str::from_utf8(text.get())?)?;
        Reply::array(spans.iter().map(|span| [span.start, span.end]).collect())
    }
    fn dlog_fulltext_create(analyzer: Slice<u8>) {
        Reply::object(Some(Builder::new(&analyzer.text())?))
    }
    fn dlog_fulltext_add(builder: &mut Object, offset: u64, text: Slice<u8>) {
        let builder = builder_in(builder).as_mut().expect("the builder has finished");
        Reply::number(builder.add(offset, &text.text())? as u64)
    }
    fn dlog_fulltext_finish(builder: &mut Object) {
        Reply::array(builder_in(builder).take().expect("the builder has finished").finish()?)
    }
    fn dlog_fulltext_open(bytes: Slice<u8>) {
        Reply::object(Segment::open(bytes.get())?)
    }
    fn dlog_fulltext_search(segment: &Object, query: &Object, scope: &RawScope) {
        Reply::array(scope.with(|scope| cast::<Segment>(segment).search(cast(query), scope))?)
    }
    fn dlog_fulltext_top(segment: &Object, query: &Object, scope: &RawScope, statistics: Slice<u64>, limit: usize) {
        let segment = cast::<Segment>(segment);
        Reply::array(scope.with(|scope| segment.top(cast(query), statistics.get(), scope, limit))?)
    }
    fn dlog_fulltext_statistics(segment: &Object, query: &Object, scope: &RawScope) {
        Reply::array(scope.with(|scope| cast::<Segment>(segment).statistics(cast(query), scope))?)
    }
}
