#include "client/consumer/read_committed.h"

#include <algorithm>

#include "base/assert.h"
#include "base/result.h"
#include "record/reader.h"

namespace dlog::client {

namespace {

/// The control record type of an abort marker (KIP-98). Other types and the version are ignored.
constexpr std::uint16_t kAbortMarker = 0;
/// A control record's key: version, type, 16 bits each.
constexpr std::size_t kMarkerKeySize = 4;

/// Whether a control batch holds an abort marker. Compaction may have emptied the batch.
record::Result<bool> is_abort(ByteView batch) {
    record::ReaderScratch scratch;
    DLOG_TRY_ASSIGN(auto reader, record::BatchReader::open(batch, scratch));
    record::Record marker;
    DLOG_TRY_ASSIGN(const bool has_marker, reader.next(marker));
    if (!has_marker) return false;
    if (!marker.key || marker.key->size() < kMarkerKeySize) {
        return unexpected(record::Error::kCorruptRecord);
    }
    return load_big_endian<std::uint16_t>(marker.key->data() + 2) == kAbortMarker;
}

}  // namespace

/// `Fetcher::assign` has sorted `excluded` by producer, and then by offset.
bool CutFilter::hides(const record::BatchHeader& header) const {
    if (header.base_offset >= end) return true;
    if (!header.is_transactional()) return false;
    const auto found =
        std::ranges::lower_bound(excluded, header.producer_id, {}, &Excluded::producer);
    return found != excluded.end() && found->producer == header.producer_id &&
           found->first <= header.last_offset();
}

record::Result<bool> AbortedTransactions::must_skip(const record::BatchHeader& header,
                                                    ByteView batch) {
    DLOG_ASSERT(batch.size() == header.size_bytes(), batch.size(), header.size_bytes());
    if (!std::exchange(is_sorted_, true)) std::ranges::sort(begun_);
    for (; next_ < begun_.size() && begun_[next_].first <= header.last_offset(); ++next_) {
        aborted_.insert(begun_[next_].second);
    }
    if (header.is_control()) {
        DLOG_TRY_ASSIGN(const bool ends_aborted, is_abort(batch));
        if (ends_aborted) aborted_.erase(header.producer_id);
        return true;
    }
    return header.is_transactional() && aborted_.contains(header.producer_id);
}

}  // namespace dlog::client
