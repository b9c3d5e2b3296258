#include "telemetry/promql/packed_samples.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/sqlstate.h"
#include "contract/cut_pins.h"
#include "schema/metric_packs.h"
#include "telemetry/promql/sample_cache.h"

namespace dlog::promql {

Result<void> PackedSamples::find_topics() {
    packs_ = nullptr;
    if (!log_.database().empty()) return {};
    const Result<contract::TopicPtr> found = log_.find(schema::kPackTopic);
    if (!found && found.error().sqlstate == sqlstate::kSnapshotTooOld) {
        absence_ = found.error().message;
        return {};
    }
    DLOG_TRY_ASSIGN(packs_, found);
    if (packs_ == nullptr) return {};
    DLOG_TRY_ASSIGN(topic_, log_.find(kSampleTopic));
    if (topic_ == nullptr || topic_->is_keyed() || !topic_->view.empty() || topic_->external) {
        packs_ = nullptr;
        return {};
    }
    return snapshot_.take(log_, topic_);
}

Result<void> PackedSamples::find_chain(std::int64_t first_ms) {
    if (first_ms_ && *first_ms_ <= first_ms) return {};
    if (!first_ms_) {
        DLOG_TRY(find_topics());
        for (std::int32_t i = 0; packs_ != nullptr && i < topic_->partition_count; ++i)
            cuts_.push_back(snapshot_.cut(static_cast<std::size_t>(i)));
    }
    first_ms_ = first_ms;
    chain_ = {};
    generation_.reset();
    if (std::ranges::none_of(cuts_, [](const auto& cut) { return cut.first > 0; })) return {};
    if (cache_ != nullptr) {
        DLOG_TRY(cache_->with_lock(source_, [&](SampleCache& cache) {
            Result<void> found = find_chain_in(cache.packs().index);
            if (found) generation_ = cache.packs().index.generation();
            return found;
        }));
    }
    return generation_ ? Result<void>() : find_chain_in(own_index_);
}

Result<void> PackedSamples::find_chain_in(packs::PackIndex& index) {
    DLOG_TRY_ASSIGN(chain_, index.find(log_, packs_, *topic_, cuts_, *first_ms_,
                                       [&] { return source_.is_cancelled(); }));
    return {};
}

Result<packs::PackBytes> PackedSamples::read(std::int64_t offset) {
    const std::string key = std::to_string(generation_.value_or(0)) + ' ' + std::to_string(offset);
    const auto with_recent = [&](const auto& use) -> Result<void> {
        if (!generation_) return {};
        bool is_locked = false;
        DLOG_TRY(cache_->with_lock(source_, [&](SampleCache& cache) {
            is_locked = true;
            use(cache.packs().recent);
            return Result<void>();
        }));
        // Do not wait for the lock again for each pack.
        if (!is_locked) generation_.reset();
        return {};
    };
    packs::PackBytes bytes;
    DLOG_TRY(with_recent([&](Lru<packs::PackBytes>& recent) {
        if (const packs::PackBytes* const found = recent.find(key)) bytes = *found;
    }));
    if (bytes != nullptr) return bytes;
    DLOG_TRY_ASSIGN(bytes, packs::read_pack(log_, packs_, *topic_, offset));
    if (bytes == nullptr) return bytes;
    constexpr std::size_t kEntryBytes = 256;
    DLOG_TRY(
        with_recent([&](auto& recent) { recent.put(key, bytes, kEntryBytes + bytes->size()); }));
    return bytes;
}

std::optional<std::string> PackedSamples::rows(std::string_view part, unsigned flags,
                                               tsblock::TimeRange times) const {
    std::string offsets;
    for (const packs::Chain::Link& link : chain_.links) {
        if ((link.flags & flags) != 0 && link.may_have(times))
            offsets += ',' + std::to_string(link.offset);
    }
    if (offsets.empty()) return std::nullopt;
    return "dlog_packed_rows('" + std::string(part) + "', '" + offsets.substr(1) + "')";
}

Result<void> PackedSamples::each_source(
    const Selection& selection, const std::function<Result<void>(ByteView)>& read_block,
    const std::function<Result<void>(SampleTable&)>& read_table) {
    DLOG_TRY(find_chain(selection.first_ms));
    const tsblock::TimeRange times{selection.first_ms, selection.last_ms};
    // In this order, the samples of a series mostly need no sorting.
    for (auto link = chain_.links.rbegin(); link != chain_.links.rend(); ++link) {
        if (!link->times.overlaps(times)) continue;
        DLOG_TRY(api::check_cancelled(source_));
        DLOG_TRY_ASSIGN(const packs::PackBytes bytes, read(link->offset));
        if (bytes == nullptr) continue;
        DLOG_TRY_ASSIGN(const packs::Pack pack, packs::parse_pack(*bytes));
        const Result<void> done = read_block(pack.block);
        if (!done && done.error().sqlstate == sqlstate::kDataCorrupted)
            return std::unexpected(packs::corrupt_pack());
        DLOG_TRY(done);
    }
    const std::optional<std::string> others = rows("others", packs::kHasOthers, times);
    if (!others) return {};
    SampleTable table(source_, topic_);
    table.read_from(*others);
    return read_table(table);
}

Result<std::string> PackedSamples::relation(packs::Flag flag, tsblock::TimeRange times) {
    DLOG_TRY(find_chain(times.first_ms));
    const std::optional<std::string> packed =
        rows(flag == packs::kHasDeltas ? "deltas" : "exemplars", flag | packs::kHasOthers, times);
    if (!packed) return std::string(kSampleTopic);
    return "(SELECT _timestamp, * FROM " + std::string(kSampleTopic) +
           " UNION ALL SELECT _timestamp, * FROM " + *packed + ") AS samples";
}

Result<bool> PackedSamples::advance() {
    if (!first_ms_) return false;
    DLOG_TRY(find_topics());
    // The pack topic was deleted during the request.
    if (packs_ == nullptr) return !cuts_.empty();
    DLOG_TRY_ASSIGN(auto latest, snapshot_.latest_cuts(log_, topic_));
    std::vector<contract::OffsetRange> before = std::exchange(cuts_, std::move(latest));
    before.resize(cuts_.size());
    const auto first_of = &contract::OffsetRange::first;
    if (std::ranges::equal(before, cuts_, {}, first_of, first_of)) return false;
    // The next attempt must not take its snapshot from the pins of this one.
    if (auto* const pins = dynamic_cast<contract::CutPins*>(&log_)) pins->pin(topic_->id, cuts_);
    // After a failover, records that were read from a pack may be in the log again.
    if (!std::ranges::equal(before, cuts_, std::ranges::less_equal(), first_of, first_of))
        return true;
    const std::int64_t first_ms = std::exchange(*first_ms_, INT64_MAX);
    DLOG_TRY(find_chain(first_ms));
    return std::ranges::any_of(chain_.links, [&](const packs::Chain::Link& link) {
        return link.times.last_ms >= first_ms &&
               link.end > before[static_cast<std::size_t>(link.partition)].first;
    });
}

}  // namespace dlog::promql
