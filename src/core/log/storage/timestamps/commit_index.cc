#include "storage/timestamps/commit_index.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"

namespace dlog::storage {
namespace {

/// A lookup reads a whole file, so files and blocks are small.
constexpr std::uint64_t kCommitFileBytes = 256 << 10;
constexpr std::size_t kCommitBlockEntriesMax = 32 << 10;
/// One entry can cover any number of markers, so their number also starts and ends a block.
constexpr std::size_t kSealTransactions = 4 << 10;
constexpr std::size_t kCommitBlockTransactionsMax = 16 << 10;
constexpr std::int64_t kCommitFileBytesMax = 1 << 30;

/// Both entries bound the same timestamps. If they contradict each other, the leader's counts.
CommitEntry intersection_of(const CommitEntry& own, const CommitEntry& leader) {
    CommitEntry both = leader;
    both.end = std::min(own.end, leader.end);
    if (own.earliest > leader.latest || leader.earliest > own.latest) return both;
    both.earliest = std::max(own.earliest, leader.earliest);
    both.latest = std::min(own.latest, leader.latest);
    return both;
}

Result<CommitFile> take_commit_file(ByteView& in, Offset start) {
    DLOG_TRY_ASSIGN(const auto offsets, take_number(in, INT64_MAX - start.value));
    DLOG_TRY_ASSIGN(const auto latest, take_number(in, kHybridTimeMax.value - 1));
    DLOG_TRY_ASSIGN(const auto size, take_number(in, kCommitFileBytesMax));
    DLOG_TRY_ASSIGN(const auto is_closed, take_number(in, 1));
    if (offsets == 0) return unexpected(Error::kBadContent);
    return CommitFile{.start = start,
                      .end = start + offsets,
                      .latest = HybridTime(latest),
                      .size_bytes = static_cast<std::uint64_t>(size),
                      .is_closed = is_closed != 0};
}

}  // namespace

Result<CommitPage> decode_listed_file(const CommitFile& file, ByteView bytes) {
    if (bytes.size() < file.size_bytes) return unexpected(Error::kBadLength);
    // A crash may have left a torn block after the listed ones.
    DLOG_TRY_ASSIGN(CommitPage page, decode_commit_file(bytes.first(file.size_bytes)));
    if (page.start != file.start || page.end() < file.end) return unexpected(Error::kBadContent);
    page.truncate_end(file.end);
    return page;
}

CommitIndex::CommitIndex(Offset start, Offset end) : recent_{.start = start}, saved_end_(end) {
    if (start < end) recent_.add({.end = end, .earliest = {}, .latest = {}});
}

CommitIndex::CommitIndex(CommitPage recent) : recent_(std::move(recent)), saved_end_(end()) {
    recent_.first_open = {};
}

HybridTime CommitIndex::latest() const {
    if (!recent_.entries.empty()) return recent_.entries.back().latest;
    return files_.empty() ? HybridTime{} : files_.back().latest;
}

void CommitIndex::add(const CommitEntry& entry) {
    const Offset from = end();
    if (entry.is_gap()) {
        if (refill_start_ == refill_end_) refill_start_ = from;
        refill_end_ = entry.end;
    }
    earliest_unsaved_ = std::min(earliest_unsaved_, entry.earliest);
    recent_.add(entry);
    std::vector<CommitTransaction>& ended = recent_.transactions;
    // Every cut includes the batches with timestamp 0, so their transactions need no entry.
    if (entry.latest == HybridTime{}) {
        std::erase_if(ended, [&](const auto& one) { return one.marker_offset < entry.end; });
    }
    if (!entry.is_copy) return;
    for (auto at = ended.rbegin(); at != ended.rend() && at->marker_offset >= from; ++at) {
        if (at->marker_offset < entry.end) at->commit_time = {};
    }
}

void CommitIndex::add_transaction(const EndedTransaction& ended) {
    recent_.transactions.push_back({.producer_id = ended.producer_id,
                                    .first_offset = ended.first_offset,
                                    .marker_offset = ended.marker_offset,
                                    .commit_time = ended.commit_time});
}

void CommitIndex::add_replicated(const CommitPage& leader, Offset to, HybridTime latest) {
    if (leader.start <= end()) {
        for (auto at = leader.find(end()); at != leader.entries.end() && end() < to; ++at) {
            CommitEntry entry = *at;
            entry.end = std::min(entry.end, to);
            add(entry);
        }
    }
    if (end() >= to) return;
    const HybridTime earliest =
        recent_.entries.empty() ? HybridTime{} : recent_.entries.back().earliest;
    add({.end = to, .earliest = earliest, .latest = std::max(latest, this->latest())});
}

void CommitIndex::truncate_end(Offset end) {
    recent_.truncate_end(end);
    while (!files_.empty() && files_.back().start >= end) files_.pop_back();
    if (!files_.empty() && files_.back().end > end) {
        files_.back().end = end;
        files_.back().is_closed = true;
    }
    if (end <= saved_end_) saved(end);
    refill_end_ = std::min(refill_end_, end);
    if (refill_start_ >= refill_end_) abandon_refill();
}

void CommitIndex::truncate_start(Offset start) {
    const auto kept = std::ranges::upper_bound(files_, start, {}, &CommitFile::end);
    files_.erase(files_.begin(), kept);
    // The last entry stays, because it is the lower bound for the next batch.
    if (files_.empty() && !recent_.entries.empty()) {
        recent_.truncate_start(std::min(start, end() - 1));
    }
    refill_start_ = std::max(refill_start_, recent_.start);
    if (refill_start_ >= refill_end_) abandon_refill();
}

std::optional<Offset> CommitIndex::refill_start() const {
    if (refill_start_ == refill_end_) return std::nullopt;
    return refill_start_;
}

bool CommitIndex::refill(const CommitPage& leader) {
    if (!refill_start() || leader.start > refill_start_ || leader.end() <= refill_start_) {
        return false;
    }
    const Offset to = std::min(leader.end(), refill_end_);
    CommitPage merged = recent_.slice(recent_.start, refill_start_, SIZE_MAX);
    while (merged.end() < to) {
        CommitEntry both = intersection_of(*recent_.find(merged.end()), *leader.find(merged.end()));
        both.end = std::min(both.end, to);
        merged.add(both);
    }
    for (auto at = recent_.find(to); at != recent_.entries.end(); ++at) merged.add(*at);
    recent_.entries = std::move(merged.entries);
    refill_start_ = to;
    if (refill_start_ == refill_end_) abandon_refill();
    return true;
}

void CommitIndex::saved(Offset end) {
    saved_end_ = end;
    const auto first = recent_.find(end);
    earliest_unsaved_ = first == recent_.entries.end() ? kHybridTimeMax : first->earliest;
}

CommitPage CommitIndex::recent_page(Offset from, Offset to, std::size_t entries_max,
                                    std::optional<Offset> first_open) const {
    CommitPage page = recent_.slice(from, to, entries_max);
    page.first_open = std::min(first_open.value_or(page.end()), page.end());
    for (const CommitTransaction& transaction : recent_.transactions) {
        if (transaction.marker_offset >= page.end()) {
            page.first_open = std::min(page.first_open, transaction.first_offset);
        } else if (transaction.marker_offset >= from) {
            page.transactions.push_back(transaction);
        }
    }
    return page;
}

std::optional<CommitSeal> CommitIndex::plan_seal(Offset limit,
                                                 std::optional<Offset> first_open) const {
    const std::vector<CommitEntry>& entries = recent_.entries;
    const std::vector<CommitTransaction>& ended = recent_.transactions;
    Offset kept = recent_.start;
    if (entries.size() >= kSealEntries) kept = entries[entries.size() - kKeptEntries - 1].end;
    if (ended.size() >= kSealTransactions) {
        const std::size_t count =
            std::min(ended.size() - kKeptEntries, kCommitBlockTransactionsMax);
        kept = ended[count].marker_offset;
    }
    if (kept == recent_.start) return std::nullopt;
    limit = std::min({limit, refill_start().value_or(limit), kept});
    const CommitPage page = recent_page(recent_.start, limit, kCommitBlockEntriesMax, first_open);
    if (page.entries.size() < kSealEntries - kKeptEntries &&
        page.transactions.size() < kSealTransactions - kKeptEntries) {
        return std::nullopt;
    }
    const bool grows =
        !files_.empty() && !files_.back().is_closed && files_.back().size_bytes < kCommitFileBytes;
    CommitSeal seal{.file = grows ? files_.back() : CommitFile{.start = page.start},
                    .block = encode_commit_block(page)};
    seal.position = seal.file.size_bytes;
    seal.file.end = page.end();
    seal.file.latest = std::max(seal.file.latest, page.entries.back().latest);
    seal.file.size_bytes += seal.block.size();
    return seal;
}

void CommitIndex::sealed(const CommitFile& file) {
    if (!files_.empty() && files_.back().start == file.start) files_.pop_back();
    DLOG_ASSERT(files_.empty() || files_.back().end == file.start, file.start);
    files_.push_back(file);
    recent_.truncate_start(file.end);
    // A partition that becomes idle must not keep the memory of a burst.
    recent_.entries.shrink_to_fit();
    recent_.transactions.shrink_to_fit();
}

std::string CommitIndex::encode() const {
    const auto put = [](std::string& out, std::int64_t value) {
        put_number(out, static_cast<std::uint64_t>(value));
    };
    std::string out;
    put(out, start().value);
    put_number(out, files_.size());
    for (const CommitFile& file : files_) {
        put(out, file.end.since(file.start));
        put(out, file.latest.value);
        put_number(out, file.size_bytes);
        put(out, file.is_closed ? 1 : 0);
    }
    put_page(out, recent_);
    put(out, refill_start_.value);
    put(out, refill_end_.value);
    put(out, compacted_end_.value);
    put(out, purged_end_.value);
    return out;
}

Result<CommitIndex> CommitIndex::decode(ByteView bytes) {
    CommitIndex index;
    Offset next;
    DLOG_TRY_ASSIGN(next.value, take_number(bytes));
    DLOG_TRY_ASSIGN(const auto file_count, take_number(bytes));
    for (std::int64_t i = 0; i < file_count; ++i) {
        DLOG_TRY_ASSIGN(const CommitFile file, take_commit_file(bytes, next));
        index.files_.push_back(file);
        next = file.end;
    }
    DLOG_TRY_ASSIGN(index.recent_, take_page(bytes));
    DLOG_TRY_ASSIGN(index.refill_start_.value, take_number(bytes));
    DLOG_TRY_ASSIGN(index.refill_end_.value, take_number(bytes, index.end().value));
    DLOG_TRY_ASSIGN(index.compacted_end_.value, take_number(bytes));
    DLOG_TRY_ASSIGN(index.purged_end_.value, take_number(bytes));
    if (!bytes.empty()) return unexpected(Error::kBadLength);
    if (index.recent_.start != next || index.refill_start_ > index.refill_end_ ||
        index.refill_start().value_or(next) < next) {
        return unexpected(Error::kBadContent);
    }
    index.saved_end_ = index.end();
    return index;
}

}  // namespace dlog::storage
