/// Compares two logs record by record, matched by offset. Each cluster compacts independently, so
/// the same records may be in different batches, and either log may lack records that the other
/// has.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "record/error.h"
#include "record/reader.h"

namespace dlog::mirror {

struct Fingerprint {
    Offset offset;
    /// A hash of the record's producer id, timestamp, key, value and headers. For a transaction
    /// marker it covers only the producer id and the outcome, because two clusters that abort the
    /// same transaction each write their own marker.
    std::uint64_t hash = 0;
    bool is_marker = false;
};
using Fingerprints = std::deque<Fingerprint>;

/// Appends the fingerprints of the batch's records in [from, to). `batch` must be complete.
[[nodiscard]] record::Result<void> add_fingerprints(Fingerprints& all, ByteView batch, Offset from,
                                                    Offset to, record::ReaderScratch& scratch);

/// The intermediate result of comparing two logs.
struct Agreement {
    /// The offset after the last matching record; the logs share their history up to there.
    /// Matching markers alone prove nothing.
    std::optional<Offset> end;
    /// The first offset at which the logs have different records.
    std::optional<Offset> difference;
    /// True if one log has records after `end` that the other lacks.
    bool has_leftovers = false;

    /// Compares and consumes fingerprints until one side is empty or they differ.
    void merge(Fingerprints& one, Fingerprints& other);
};

}  // namespace dlog::mirror
