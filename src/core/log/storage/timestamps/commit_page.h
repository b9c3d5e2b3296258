/// A contiguous part of a commit index, and its encoding in files and Raft messages. Format:
/// docs/formats/commit-index.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/hybrid_time.h"
#include "base/ids.h"
#include "storage/error.h"

namespace dlog::storage {

/// The batches from the previous entry's end up to `end` have timestamps in [earliest, latest]. The
/// bounds are equal unless the entry is a gap, whose exact timestamps this replica does not have.
struct CommitEntry {
    Offset end;
    HybridTime earliest;
    HybridTime latest;
    /// The batches were copied from another log, so their markers have foreign commit timestamps.
    bool is_copy = false;

    [[nodiscard]] bool is_gap() const { return earliest != latest; }
    bool operator==(const CommitEntry&) const = default;
};

/// A transaction with records and an end marker in this partition.
struct CommitTransaction {
    ProducerId producer_id;
    Offset first_offset;
    Offset marker_offset;
    /// 0 if it was aborted or has no commit timestamp of this cluster. It then ends at its marker.
    HybridTime commit_time;
    bool operator==(const CommitTransaction&) const = default;
};

/// Invariants: the entries' ends increase from `start`, and neither of their bounds decreases. The
/// transactions are sorted by marker offset, and their markers are in [start, end()).
struct CommitPage {
    Offset start;
    std::vector<CommitEntry> entries = {};
    std::vector<CommitTransaction> transactions = {};
    /// No transaction that is open at `end()` begins before this offset.
    Offset first_open = {};

    [[nodiscard]] Offset end() const { return entries.empty() ? start : entries.back().end; }
    /// Appends an entry that ends after `end()`. Timestamps never decrease along a log, so it may
    /// narrow the gaps before it, and they may narrow it.
    void add(CommitEntry entry);
    /// Returns the first entry that ends after `offset`.
    [[nodiscard]] std::vector<CommitEntry>::const_iterator find(Offset offset) const;
    /// Returns at most `entries_max` entries of [from, to), without transactions. `from` must not
    /// precede `start`.
    [[nodiscard]] CommitPage slice(Offset from, Offset to, std::size_t entries_max) const;
    /// Drops everything from `offset` on.
    void truncate_end(Offset offset);
    /// Drops everything before `offset`, which must not exceed `end()`.
    void truncate_start(Offset offset);
    bool operator==(const CommitPage&) const = default;
};

/// Appends an unsigned varint.
void put_number(std::string& out, std::uint64_t value);
/// Removes a varint from the front of `in`. Fails if it is malformed or exceeds `max`.
[[nodiscard]] Result<std::int64_t> take_number(ByteView& in, std::int64_t max = INT64_MAX);

void put_page(std::string& out, const CommitPage& page);
/// Removes a page from the front of `in`. Fails if the page violates an invariant.
[[nodiscard]] Result<CommitPage> take_page(ByteView& in);

/// Returns a page with a length and a checksum, to be appended to a commit index file.
[[nodiscard]] Buffer encode_commit_block(const CommitPage& page);
/// Joins the blocks of a commit index file into one page.
[[nodiscard]] Result<CommitPage> decode_commit_file(ByteView file);

inline constexpr std::string_view kCommitFileSuffix = ".commitindex";
[[nodiscard]] std::string commit_file_name(Offset start);

}  // namespace dlog::storage
