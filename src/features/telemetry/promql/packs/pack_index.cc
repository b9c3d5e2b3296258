// The packer reads from the log start offset, commits a pack, and only then moves the log start
// offset to the pack's end. A reader therefore follows the packs backwards:
// 1. It begins at the log start offset, so it ignores packs whose records are still in the log:
//    those that a crash has left, and those beyond the end of a point-in-time restore.
// 2. It takes the last pack that ends there, and continues at that pack's first offset. Duplicates
//    from a failover are never reached.
// 3. If no pack ends there, retention or a user has deleted records that were not packed. It takes
//    the nearest pack before them.
// 4. If that pack was read from another topic than the records after it, then a copy lacks packs.
#include "telemetry/promql/packs/pack_index.h"

#include <algorithm>

#include "base/result.h"
#include "base/sqlstate.h"

namespace dlog::packs {
namespace {

/// That is one pack every five seconds for two months.
constexpr std::size_t kEntriesMax = std::size_t{1} << 20;

std::size_t hash_of_id(const std::string& id) {
    return std::hash<std::string>()(id);
}

}  // namespace

Result<Chain> PackIndex::find(contract::Log& log, const contract::TopicPtr& packs,
                              const contract::Topic& source,
                              std::span<const contract::OffsetRange> cuts, std::int64_t first_ms,
                              const std::function<bool()>& is_cancelled) {
    const Result<contract::OffsetRange> range = log.range_of(packs, 0);
    // A reader of `source` may read its packs, so these belong to an earlier topic of that name.
    if (!range && range.error().sqlstate == sqlstate::kInsufficientPrivilege) return Chain();
    DLOG_TRY_ASSIGN(const contract::OffsetRange cut, range);
    DLOG_TRY(validate(log, packs, source, cut));
    if (first_ms < first_ms_ && first_ > cut.first) {
        std::int64_t from = cut.first;
        if (first_ms > 0) {
            DLOG_TRY_ASSIGN(const std::vector<std::int64_t> found, log.first_at(packs, first_ms));
            // The packs before the wanted ones show whether there is a gap after them.
            from = std::max(from, std::min(found.at(0), cut.end) - std::ssize(cuts));
        }
        // Small steps keep the progress of a request that times out.
        constexpr std::int64_t kStep = 64;
        while (first_ > from) {
            const std::int64_t begin = std::max(from, first_ - kStep);
            std::int64_t reached = begin;
            DLOG_TRY(scan(log, {packs, 0, cut.part(begin, first_)}, reached, is_cancelled));
            first_ = begin;
        }
        first_ms_ = first_ms;
    }
    if (mark_.end < cut.stable_end()) {
        DLOG_TRY(
            scan(log, {packs, 0, cut.part(mark_.end, cut.stable_end())}, mark_.end, is_cancelled));
    }
    Chain chain{.links = {}, .is_whole = true};
    for (std::size_t i = 0; i < cuts.size(); ++i) {
        const std::size_t count = chain.links.size();
        follow(source, static_cast<std::int32_t>(i), cuts[i].first, chain);
        if (chain.links.size() == count || i >= source.start_offsets.size()) continue;
        // A pack has no offsets, so its truncated records cannot be told from the others.
        const Chain::Link& oldest = chain.links.back();
        if (oldest.times.last_ms >= first_ms &&
            entries_.at({oldest.partition, oldest.end}).first < source.start_offsets[i]) {
            return contract::fail(sqlstate::kSnapshotTooOld,
                                  "a pack has samples from both before and after a TRUNCATE",
                                  "Truncate dlog_metrics again.");
        }
    }
    if (!chain.is_whole && cut.end == 0 && !source.origin_id.empty()) chain.has_gap = true;
    return chain;
}

Result<void> PackIndex::validate(contract::Log& log, const contract::TopicPtr& packs,
                                 const contract::Topic& source, const contract::OffsetRange& cut) {
    bool is_valid =
        packs->id == packs_id_ && source.first_id() == source_id_ && mark_.end <= cut.end;
    if (is_valid && mark_.epoch != cut.epoch) {
        DLOG_TRY_ASSIGN(is_valid, log.still_has(packs, 0, mark_));
    }
    if (!is_valid) {
        packs_id_ = packs->id;
        source_id_ = source.first_id();
        ++generation_;
        first_ = mark_.end = cut.stable_end();
        first_ms_ = INT64_MAX;
        entries_.clear();
    }
    if (first_ < cut.first) {
        std::erase_if(entries_,
                      [&](const auto& one) { return one.second.link.offset < cut.first; });
        first_ = cut.first;
    }
    mark_ = {.end = std::max(mark_.end, first_), .epoch = cut.epoch};
    return {};
}

Result<void> PackIndex::scan(contract::Log& log, contract::Scan wanted, std::int64_t& reached,
                             const std::function<bool()>& is_cancelled) {
    const std::int64_t end = wanted.range.end;
    wanted.keeps_frames = true;
    const std::unique_ptr<contract::Cursor> cursor = log.read(std::move(wanted));
    for (;;) {
        if (is_cancelled && is_cancelled())
            return contract::fail(sqlstate::kQueryCanceled, "the request was cancelled");
        DLOG_TRY_ASSIGN(const contract::RecordsPtr records, cursor->next());
        if (records == nullptr) break;
        for (const contract::Record& record : records->all()) {
            auto pack = parse_pack(as_bytes(record.value));
            if (!pack) pack.error().message += " (offset " + std::to_string(record.offset) + ')';
            if (!pack) return std::unexpected(pack.error());
            if (entries_.size() >= kEntriesMax)
                return contract::fail(sqlstate::kProgramLimitExceeded, "there are too many packs");
            const Header& header = pack->header;
            const Entry entry{
                {record.offset, header.partition, header.end, header.flags, header.times},
                header.first,
                hash_of_id(header.read_id)};
            if (header.source_id == source_id_) {
                Entry& known =
                    entries_.try_emplace({header.partition, header.end}, entry).first->second;
                if (known.link.offset < record.offset) known = entry;
            }
            reached = record.offset + 1;
        }
    }
    reached = end;
    return {};
}

void PackIndex::follow(const contract::Topic& source, std::int32_t partition, std::int64_t start,
                       Chain& chain) const {
    const auto index = static_cast<std::size_t>(partition);
    const std::int64_t truncated =
        index < source.start_offsets.size() ? source.start_offsets[index] : 0;
    std::size_t reader = hash_of_id(source.id);
    for (auto after = entries_.upper_bound({partition, start}); after != entries_.begin();
         after = entries_.upper_bound({partition, start})) {
        const Entry& entry = std::prev(after)->second;
        if (entry.link.partition != partition || entry.link.end <= truncated) break;
        if (entry.link.end < start) {
            chain.is_whole = false;
            // If one packer wrote both neighbours, the offsets between them were never packed.
            const bool is_continued = after != entries_.end() &&
                                      after->second.link.partition == partition &&
                                      after->second.reader == entry.reader;
            chain.has_gap = chain.has_gap || (entry.reader != reader && !is_continued);
        }
        if ((entry.link.flags & kIsTruncation) != 0) break;
        chain.links.push_back(entry.link);
        start = entry.first;
        reader = entry.reader;
    }
    chain.is_whole = chain.is_whole && start == 0;
}

Result<PackBytes> read_pack(contract::Log& log, const contract::TopicPtr& packs,
                            const contract::Topic& source, std::int64_t offset) {
    DLOG_TRY_ASSIGN(const contract::OffsetRange cut, log.range_of(packs, 0));
    if (offset < cut.first) return nullptr;
    if (offset < cut.stable_end()) {
        const auto cursor =
            log.read({.topic = packs, .range = cut.part(offset, offset + 1), .keeps_frames = true});
        DLOG_TRY_ASSIGN(const contract::RecordsPtr records, cursor->next());
        if (records == nullptr) return nullptr;
        const ByteView bytes = as_bytes(records->all().front().value);
        DLOG_TRY_ASSIGN(const Pack pack, parse_pack(bytes));
        if (pack.header.source_id == source.first_id())
            return std::make_shared<const Bytes>(bytes.begin(), bytes.end());
    }
    return contract::fail(sqlstate::kSerializationFailure,
                          "dlog_metrics has no pack at offset " + std::to_string(offset));
}

}  // namespace dlog::packs
