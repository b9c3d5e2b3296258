/// Compares the records of two logs by their offsets. Each site compacts by itself, so the same
/// records may lie in batches with other bytes, and either log may lack records of the other.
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
    /// Covers the producer, time, key, value and headers. For the end of a transaction it covers
    /// the producer and the outcome only: two sites that abort one write markers of their own.
    std::uint64_t hash = 0;
    bool is_marker = false;
};
using Fingerprints = std::deque<Fingerprint>;

/// Appends the fingerprints of those records of a whole batch that lie in [from, to).
[[nodiscard]] record::Result<void> add_fingerprints(Fingerprints& all, ByteView batch, Offset from,
                                                    Offset to, record::ReaderScratch& scratch);

/// The outcome of a comparison so far.
struct Agreement {
    /// Both logs have the same record before this offset, so they have the same past up to it.
    /// Equal markers alone prove nothing.
    std::optional<Offset> end;
    /// The first offset at which the logs have different records.
    std::optional<Offset> difference;
    /// One log has records behind `end` for which the other has none.
    bool has_leftovers = false;

    /// Compares and removes fingerprints, until one side has run out or they differ.
    void merge(Fingerprints& one, Fingerprints& other);
};

}  // namespace dlog::mirror
