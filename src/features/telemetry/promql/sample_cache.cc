// A request gets its samples in these steps, for each partition:
// 1. The time index gives the first offset that can have a sample of the request. Late samples can
//    be at any later offset, so everything up to the end of the log must be covered.
// 2. Blocks that have lost a record are discarded.
// 3. The gaps between the other blocks are packed into new blocks, within the request's budget.
// 4. Adjacent small blocks are merged.
// 5. Blocks that reach beyond the stable end of the request's snapshot are left out.
// 6. The request reads the blocks whose time range overlaps its own, and the remaining gaps by SQL.
#include "telemetry/promql/sample_cache.h"

#include <algorithm>
#include <memory>
#include <span>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "telemetry/promql/blocks.h"

namespace dlog::promql {
namespace {

using contract::BlockPtr;

/// A merged block is at least this many times as large as its largest input, which bounds how often
/// a sample is rewritten.
constexpr std::int64_t kMergeGrowth = 3;
/// The buffer of a new block is encoded without a check for cancellation.
constexpr std::size_t kPackBytesMax = std::size_t{32} << 20;
/// A lookup in the time index reads a record batch, which costs more than a small query. Its result
/// is therefore reused for queries that begin up to this much later.
constexpr std::int64_t kStartReuseMs = 2 * 60'000;
constexpr std::size_t kStartsMax = 16;

struct MemoryBlock final : contract::Block {
    std::vector<std::uint8_t> storage;
};

class NewMemoryBlock final : public contract::NewBlock {
  public:
    NewMemoryBlock(std::int64_t first, contract::ReadMark mark, std::size_t bytes_max)
        : bytes_max_(bytes_max) {
        block_->first = first;
        block_->mark = mark;
    }

    Result<void> append(ByteView bytes) override {
        if (block_->storage.size() + bytes.size() > bytes_max_)
            return std::unexpected(too_many_samples());
        block_->storage.insert(block_->storage.end(), bytes.begin(), bytes.end());
        return {};
    }
    Result<BlockPtr> finish() override {
        block_->storage.shrink_to_fit();
        block_->bytes = block_->storage;
        return block_;
    }

  private:
    const std::size_t bytes_max_;
    const std::shared_ptr<MemoryBlock> block_ = std::make_shared<MemoryBlock>();
};

/// As for column files, the topic must lose records only at the log start, and its values must not
/// be encrypted.
bool can_be_cached(const contract::Topic& topic) {
    return topic.is_readable && topic.columns != contract::ColumnPolicy::kNever &&
           topic.secrecy.empty() && !topic.is_keyed() && topic.view.empty() && !topic.external;
}

std::size_t bytes_of_blocks(const std::vector<BlockPtr>& blocks) {
    std::size_t bytes = 0;
    for (const BlockPtr& block : blocks) bytes += block->bytes.size();
    return bytes;
}

/// Removes the blocks that overlap [`first`, `end`), and returns their position.
auto erase_overlapping(std::vector<BlockPtr>& blocks, std::int64_t first, std::int64_t end) {
    std::erase_if(blocks, [&](const BlockPtr& block) {
        return block->first < end && first < block->mark.end;
    });
    return std::ranges::lower_bound(blocks, first, {}, &contract::Block::first);
}

void insert_block(std::vector<BlockPtr>& blocks, const BlockPtr& block) {
    blocks.insert(erase_overlapping(blocks, block->first, block->mark.end), block);
}

/// Returns adjacent blocks that are worth merging, with at most `size_max` offsets together.
std::span<const BlockPtr> find_merge(std::span<const BlockPtr> blocks, std::int64_t size_max) {
    for (; !blocks.empty(); blocks = blocks.subspan(1)) {
        std::size_t count = 0;
        std::int64_t largest = 0;
        for (std::size_t i = 0; i < blocks.size(); ++i) {
            const std::int64_t size = blocks[i]->mark.end - blocks[0]->first;
            if (size > size_max || (i > 0 && blocks[i]->first != blocks[i - 1]->mark.end)) break;
            largest = std::max(largest, blocks[i]->mark.end - blocks[i]->first);
            if (size >= kMergeGrowth * largest) count = i + 1;
        }
        if (count > 0) return blocks.first(count);
    }
    return {};
}

}  // namespace

/// One partition during a call of `cover`.
struct SampleCache::Partition {
    std::int32_t number = 0;
    const contract::OffsetRange& cut;
    /// The request needs no earlier offset.
    std::int64_t from = 0;
    /// In offset order. They end after `from`, and do not overlap.
    std::vector<BlockPtr> blocks = {};

    /// Returns the offsets in [`from`, `end`) that no block covers.
    [[nodiscard]] std::vector<Offsets> gaps(std::int64_t end) const {
        std::vector<Offsets> all;
        std::int64_t next = from;
        for (const BlockPtr& block : blocks) {
            if (next < std::min(block->first, end))
                all.push_back({number, next, std::min(block->first, end)});
            next = block->mark.end;
        }
        if (next < end) all.push_back({number, next, end});
        return all;
    }
};

Result<std::optional<Cover>> SampleCache::cover(Request& request, std::int64_t first_ms,
                                                std::int64_t last_ms) {
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, find_sample_topic(request.log));
    if (topic == nullptr || !can_be_cached(*topic)) {
        set_topic(nullptr, 0);
        return std::nullopt;
    }
    // This fails if the user may not read the topic.
    DLOG_TRY_ASSIGN(const auto cuts, request.snapshot.latest_cuts(request.log, topic));
    set_topic(topic, cuts.size());
    DLOG_TRY_ASSIGN(const auto start, find_start(request.log, cuts, first_ms));

    std::vector<Partition> partitions;
    std::int64_t missing = request.packed_offsets;
    for (std::size_t i = 0; i < cuts.size(); ++i) {
        // Rounding saves a new block for each query that looks back a little further.
        const std::int64_t from =
            std::max(cuts[i].first, start[i].end - start[i].end % sizes_.file_min);
        partitions.push_back({static_cast<std::int32_t>(i), cuts[i], from});
        DLOG_TRY(find_blocks(request, partitions.back()));
        for (const Offsets& gap : partitions.back().gaps(cuts[i].end)) missing += gap.size();
    }
    // A query of the distant past would gain little from packing everything that was written since.
    std::vector<std::int64_t> ends(cuts.size(), INT64_MAX);
    if (missing > sizes_.request_max && last_ms < request.now.ms) {
        DLOG_TRY_ASSIGN(ends, request.log.first_at(topic, std::max<std::int64_t>(last_ms + 1, 0)));
    }
    Cover cover;
    for (std::size_t i = 0; i < cuts.size(); ++i) {
        Partition& partition = partitions[i];
        const contract::OffsetRange seen = request.snapshot.cut(i);
        // A transaction that the snapshot excludes may commit records after the stable end.
        const std::int64_t stable_end = std::min(seen.stable_end(), cuts[i].stable_end());
        // Statements read the snapshot, so they cannot build a block of a later leader epoch.
        const Result<void> filled = seen.epoch == cuts[i].epoch
                                        ? fill(request, partition, std::min(ends[i], stable_end))
                                        : Result<void>();
        if (!filled && !back_off(filled.error(), request.now))
            return std::unexpected(filled.error());
        erase_overlapping(partition.blocks, stable_end, INT64_MAX);
        cover.blocks.insert(cover.blocks.end(), partition.blocks.begin(), partition.blocks.end());
        for (const Offsets& gap : partition.gaps(seen.end)) cover.gaps.push_back(gap);
    }
    return cover;
}

void SampleCache::discard(const BlockPtr& block) {
    for (std::vector<BlockPtr>& blocks : in_memory_) std::erase(blocks, block);
    if (files_ != nullptr) files_->discard(block);
}

std::size_t SampleCache::bytes() const {
    std::size_t bytes = 0;
    for (const std::vector<BlockPtr>& blocks : in_memory_) bytes += bytes_of_blocks(blocks);
    return bytes;
}

void SampleCache::set_topic(const contract::TopicPtr& topic, std::size_t partition_count) {
    if (topic == nullptr || topic_ == nullptr || topic_->id != topic->id ||
        topic_->fields != topic->fields || topic_->subjects.digest != topic->subjects.digest ||
        topic_->cleanup_generation != topic->cleanup_generation) {
        in_memory_.clear();
        starts_.clear();
    }
    topic_ = topic;
    in_memory_.resize(partition_count);
}

Result<std::vector<contract::ReadMark>> SampleCache::find_start(
    contract::Log& log, const std::vector<contract::OffsetRange>& cuts, std::int64_t ms) {
    std::vector<contract::ReadMark> marks(cuts.size());
    if (ms <= 0) return marks;
    const auto holds = [](const contract::ReadMark& mark, const contract::OffsetRange& cut) {
        return mark.epoch == cut.epoch && mark.end <= cut.end;
    };
    for (const Start& start : starts_) {
        if (start.ms <= ms && ms - start.ms < kStartReuseMs &&
            std::ranges::equal(start.marks, cuts, holds))
            return start.marks;
    }
    DLOG_TRY_ASSIGN(const std::vector<std::int64_t> firsts, log.first_at(topic_, ms));
    DLOG_ASSERT(firsts.size() == cuts.size(), firsts.size(), cuts.size());
    for (std::size_t i = 0; i < cuts.size(); ++i)
        marks[i] = {.end = std::min(firsts[i], cuts[i].end), .epoch = cuts[i].epoch};
    if (starts_.size() == kStartsMax) starts_.erase(starts_.begin());
    starts_.push_back({ms, marks});
    return marks;
}

Result<void> SampleCache::find_blocks(Request& request, Partition& partition) {
    const contract::OffsetRange& cut = partition.cut;
    std::vector<BlockPtr>& in_memory = in_memory_[static_cast<std::size_t>(partition.number)];
    erase_overlapping(in_memory, INT64_MIN, cut.first);
    erase_overlapping(in_memory, cut.end, INT64_MAX);
    if (files_ != nullptr) {
        DLOG_TRY_ASSIGN(partition.blocks,
                        files_->find(request.log, topic_, partition.number, cut, partition.from));
    }
    for (const BlockPtr& block : std::vector(in_memory)) {
        if (block->mark.end <= partition.from) continue;
        bool is_valid = block->mark.epoch == cut.epoch;
        if (!is_valid) {
            DLOG_TRY_ASSIGN(is_valid, request.log.still_has(topic_, partition.number, block->mark));
        }
        if (is_valid)
            insert_block(partition.blocks, block);
        else
            std::erase(in_memory, block);
    }
    return {};
}

Result<void> SampleCache::fill(Request& request, Partition& partition, std::int64_t end) {
    const std::int64_t packed_before = request.packed_offsets;
    while (const std::optional<Offsets> piece = next_piece(request, partition, end))
        DLOG_TRY(pack(request, partition, *piece));
    return request.packed_offsets == packed_before ? Result<void>() : merge(request, partition);
}

std::optional<Offsets> SampleCache::next_piece(const Request& request, const Partition& partition,
                                               std::int64_t end) const {
    const std::vector<Offsets> gaps = partition.gaps(end);
    if (gaps.empty() || request.now < paused_until_) return std::nullopt;
    Offsets piece = gaps.back();
    std::int64_t size_max = piece_max_;
    if (!has_files(request.now)) {
        // The oldest blocks are evicted first, so a full cache takes only the newest records.
        if (piece.end < partition.cut.stable_end() && bytes() > bytes_max_ / 2) return std::nullopt;
        size_max = std::min(size_max, sizes_.memory_max);
    }
    piece.first = std::max(piece.first, piece.end - size_max);
    if (request.packed_offsets + piece.size() > sizes_.request_max) return std::nullopt;
    return piece;
}

Result<void> SampleCache::pack(Request& request, Partition& partition, const Offsets& offsets) {
    request.packed_offsets += offsets.size();
    const auto write = [&](contract::NewBlock& out) -> Result<void> {
        SampleTable table(request.source, topic_);
        DLOG_TRY_ASSIGN(const std::size_t count,
                        pack_samples(table, offsets, std::min(bytes_max_, kPackBytesMax), out));
        request.packed_samples += count;
        // The statement found the topic by name. It may have read another one or a truncated one,
        // and the definition that the block claims could be restored later.
        DLOG_TRY_ASSIGN(const contract::TopicPtr now, find_sample_topic(request.log));
        if (now != nullptr && now->id == topic_->id && now->version == topic_->version) return {};
        return contract::fail(sqlstate::kSerializationFailure, "the topic was altered");
    };
    DLOG_TRY(build(request, partition, offsets, write));
    if (offsets.size() == piece_max_) piece_max_ = std::min(2 * piece_max_, sizes_.file_max);
    return {};
}

Result<void> SampleCache::merge(Request& request, Partition& partition) {
    std::span<const BlockPtr> found;
    if (has_files(request.now))
        found = find_merge(partition.blocks, piece_max_);
    else
        found = find_merge(in_memory_[static_cast<std::size_t>(partition.number)],
                           std::min(piece_max_, sizes_.memory_max));
    // The blocks in memory before `from` were not validated.
    if (found.empty() || found.front()->mark.end <= partition.from) return {};
    const std::vector<BlockPtr> inputs(found.begin(), found.end());
    const Offsets offsets{partition.number, inputs.front()->first, inputs.back()->mark.end};
    const Result<void> merged = build(request, partition, offsets, [&](contract::NewBlock& out) {
        return merge_blocks(inputs, request.source, std::min(bytes_max_, kPackBytesMax), out);
    });
    if (merged || merged.error().sqlstate != sqlstate::kDataCorrupted) return merged;
    for (const BlockPtr& input : inputs) discard(input);
    erase_overlapping(partition.blocks, offsets.first, offsets.end);
    return {};
}

Result<void> SampleCache::build(Request& request, Partition& partition, const Offsets& offsets,
                                const Write& write) {
    const contract::ReadMark mark{.end = offsets.end, .epoch = partition.cut.epoch};
    std::unique_ptr<contract::NewBlock> out;
    // A small block at the end of the log is soon merged, and is cheap to build again.
    if (has_files(request.now) &&
        (offsets.size() >= sizes_.file_min || offsets.end < partition.cut.stable_end())) {
        out = files_->create(*topic_, partition.number, offsets.first, mark);
        if (out == nullptr) return contract::fail(sqlstate::kIoError, "the topic has no files");
    }
    const bool is_file = out != nullptr;
    if (!is_file) out = std::make_unique<NewMemoryBlock>(offsets.first, mark, bytes_max_ / 2);
    DLOG_TRY(write(*out));
    DLOG_TRY_ASSIGN(const BlockPtr block, out->finish());
    insert_block(partition.blocks, block);
    if (is_file) {
        erase_overlapping(in_memory_[static_cast<std::size_t>(partition.number)], offsets.first,
                          offsets.end);
    } else {
        keep_in_memory(partition.number, block);
    }
    return {};
}

void SampleCache::keep_in_memory(std::int32_t partition, const BlockPtr& block) {
    insert_block(in_memory_[static_cast<std::size_t>(partition)], block);
    while (bytes() > bytes_max_) {
        std::vector<BlockPtr>& largest = *std::ranges::max_element(in_memory_, {}, bytes_of_blocks);
        largest.erase(largest.begin());
    }
}

bool SampleCache::back_off(const contract::Error& error, Timestamp now) {
    const std::string_view state = error.sqlstate;
    if (state == sqlstate::kSerializationFailure) return true;
    if ((state == sqlstate::kDiskFull || state == sqlstate::kIoError) && has_files(now)) {
        files_paused_until_ = {now.ms + kPauseMs};
        return true;
    }
    // Packing reads all rows, and a huge or invalid one must not fail a query that does not need
    // it.
    const bool is_lasting =
        state.starts_with("53") || state.starts_with("54") || state.starts_with("22");
    if (is_lasting) paused_until_ = {now.ms + kPauseMs};
    if (is_lasting || state == sqlstate::kQueryCanceled)
        piece_max_ = std::max(piece_max_ / 4, sizes_.memory_max / 4);
    return is_lasting;
}

}  // namespace dlog::promql
