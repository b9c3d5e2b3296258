#include "backup/point_in_time.h"

#include <algorithm>
#include <string>
#include <utility>

#include "backup/record_time.h"
#include "backup/saved_index.h"
#include "backup/sequences.h"
#include "base/hybrid_conversions.h"
#include "base/joined.h"
#include "base/time_text.h"
#include "client/partition_text.h"
#include "transfer/referenced_topics.h"
#include "transfer/stored/background.h"

namespace dlog::backup {

using port::Task;

namespace {

/// Bounds the search for the nearest time that is outside the gaps of all partitions.
constexpr int kAdjacentGapsMax = 64;

template <class Finder>
Task<Result<void>> give_batches(Finder* finder, Buffer batches) {
    const auto taken = finder->take(batches.view());
    if (!taken) co_return failed(std::string(record::error_text(taken.error())));
    co_return {};
}

/// Passes the partition's segments to `finder`: those that it needs, or all of them.
template <class Finder>
Task<Result<void>> scan_segments(Destination at, const SavedPartition* saved, Finder* finder,
                                 bool may_skip = true) {
    const BatchSink sink = [finder](Buffer batches, Offset /*end*/) {
        return give_batches(finder, std::move(batches));
    };
    for (const Segment& segment : saved->segments) {
        if (may_skip && finder->skip(segment.contents)) continue;
        DLOG_CO_TRY(co_await read_segment(at, &segment, sink));
    }
    co_return {};
}

/// The cuts of all partitions at one time.
struct CutsAtTime {
    std::vector<FoundCut> cuts;
    /// The union of the gaps that contain the time, and one partition with such a gap.
    std::optional<storage::CommitGap> gap = {};
    const RestoredPartition* with_gap = nullptr;
    /// A partition in which compaction has removed records that were visible at the time.
    const RestoredPartition* compacted = nullptr;
};

class EndingSearch {
  public:
    EndingSearch(Destination at, std::vector<RestoredPartition> partitions, RestorePoint point)
        : at_(at),
          partitions_(std::move(partitions)),
          point_(point),
          endings_(partitions_.size()) {}

    Task<Result<std::vector<Ending>>> run() {
        cuts_.resize(partitions_.size());
        for (const RestoredPartition& one : partitions_) {
            const transfer::TopicDefinition& table = one.topic->definition;
            if (point_.uses_record_time && transfer::setting_of(table, "model") == "table" &&
                !transfer::setting_of(table, "cleanup.policy").contains("compact"))
                co_return failed(
                    table.name + " has no PRIMARY KEY, so its updates have no record time",
                    "omit --record-time, or --exclude " + table.name);
        }
        if (!point_.uses_record_time) {
            DLOG_CO_TRY_ASSIGN(CutsAtTime found, co_await find_cuts(point_.time));
            if (found.gap) co_return co_await reject_gap(std::move(found));
            if (found.compacted != nullptr) co_return reject_compacted(*found.compacted);
            cuts_ = std::move(found.cuts);
        }
        DLOG_CO_TRY(co_await find_later_refreshes());
        DLOG_CO_TRY(co_await stored::run_each(at_.ports.spawn, partitions_.size(),
                                              [this](std::size_t i) { return find_ending(i); }));
        DLOG_CO_TRY(
            co_await stored::run_each(at_.ports.spawn, partitions_.size(),
                                      [this](std::size_t i) { return advance_sequence(i); }));
        co_return std::move(endings_);
    }

  private:
    Task<Result<CutsAtTime>> find_cuts(std::optional<Timestamp> time) {
        CutsAtTime all{.cuts = std::vector<FoundCut>(partitions_.size())};
        const HybridTime last = time ? last_hybrid_time_in(*time) : kHybridTimeMax;
        DLOG_CO_TRY(
            co_await stored::run_each(at_.ports.spawn, partitions_.size(),
                                      [&](std::size_t i) { return add_cut(i, last, &all); }));
        co_return all;
    }

    Task<Result<void>> add_cut(std::size_t i, HybridTime time, CutsAtTime* all) {
        const SavedPartition& saved = *partitions_[i].saved;
        DLOG_CO_TRY_ASSIGN(CutSearch found, co_await find_saved_cut(at_, &saved, time));
        if (!found) {
            const storage::CommitGap known = all->gap.value_or(found.error());
            all->gap = {.earliest = std::min(known.earliest, found.error().earliest),
                        .latest = std::max(known.latest, found.error().latest)};
            all->with_gap = &partitions_[i];
            co_return {};
        }
        // A backup's own snapshot is restored in any case, because it may be the only copy.
        const bool is_earlier = found->history != History::kUnknown && time < saved.cut->time;
        if (is_earlier && may_lack_versions(saved, found->cut)) all->compacted = &partitions_[i];
        all->cuts[i] = *std::move(found);
        co_return {};
    }

    /// Returns the nearest time before or after `gap` to which all partitions can be restored.
    Task<std::optional<Timestamp>> find_nearest(storage::CommitGap gap, bool is_later) {
        for (int i = 0; i < kAdjacentGapsMax; ++i) {
            const Timestamp time{is_later ? timestamp_of(gap.latest).ms
                                          : timestamp_of(gap.earliest).ms - 1};
            if (time.ms < 0) break;
            const auto found = co_await find_cuts(time);
            if (!found || found->compacted != nullptr) break;
            if (!found->gap) co_return time;
            gap = *found->gap;
        }
        co_return std::nullopt;
    }

    Task<std::unexpected<Error>> reject_gap(CutsAtTime found) {
        std::vector<std::string> options;
        for (const bool is_later : {false, true}) {
            const auto time = co_await find_nearest(*found.gap, is_later);
            if (time) options.push_back("--to " + utc_text(*time));
        }
        const std::string nearest = options.empty()
                                        ? "omit --to"
                                        : "use the nearest exact time, " + joined(options, " or ");
        co_return failed(
            unknown_state(*found.with_gap) + "its commit timestamps were lost, as in a crash",
            nearest + "; --record-time restores an approximate state");
    }

    [[nodiscard]] std::unexpected<Error> reject_compacted(const RestoredPartition& one) const {
        return failed(unknown_state(one) + "compaction had removed its records before the backup",
                      "use a later time, or --exclude " + one.topic->definition.name +
                          "; --record-time restores the records that remain");
    }

    [[nodiscard]] std::string unknown_state(const RestoredPartition& one) const {
        return "nothing was restored, because the state of " +
               client::partition_text(one.topic->definition.name, one.saved->number) + " at " +
               utc_text(*point_.time) + " is unknown: ";
    }

    [[nodiscard]] bool needs_record_time(std::size_t i) const {
        if (!point_.time || cuts_[i].history == History::kExact) return false;
        if (cuts_[i].history == History::kUnknown) return true;
        return std::ranges::any_of(partitions_[i].saved->segments, [&](const Segment& segment) {
            const Contents& contents = segment.contents;
            return contents.first < cuts_[i].cut.end && contents.time_max > *point_.time;
        });
    }

    /// Finds the transactions in which a continuous query recorded progress after the time. Their
    /// output rows carry the timestamps of their inputs, and so may precede a cutoff by record
    /// time. The restored query writes these rows again.
    Task<Result<void>> find_later_refreshes() {
        bool is_needed = false;
        for (std::size_t i = 0; i < partitions_.size(); ++i) is_needed |= needs_record_time(i);
        if (!is_needed) co_return {};
        for (const auto& [topic, saved] : partitions_) {
            if (transfer::target_of(topic->definition).empty()) continue;
            RecordTimeFinder finder(*saved, *point_.time);
            DLOG_CO_TRY(co_await scan_segments(at_, saved, &finder, /*may_skip=*/false));
            undone_.insert(finder.later().begin(), finder.later().end());
        }
        co_return {};
    }

    Task<Result<void>> find_ending(std::size_t i) {
        const SavedPartition& saved = *partitions_[i].saved;
        const auto& [history, cut, next_time] = cuts_[i];
        endings_[i] = whole_ending(saved);
        // Readers select packs by the offsets of their source.
        if (transfer::is_pack_topic(partitions_[i].topic->definition)) co_return {};
        if (needs_record_time(i)) {
            RecordTimeFinder finder(saved, *point_.time);
            DLOG_CO_TRY(co_await scan_segments(at_, &saved, &finder));
            endings_[i] = finder.finish(undone_);
            // Unstamped records that all precede the time belong to the exact cut.
            if (history == History::kUnstamped && endings_[i].whole_end < cut.end) co_return {};
            if (history == History::kUnknown && finder.is_cut()) co_return {};
        }
        if (!saved.cut) co_return {};
        EndingBuilder builder(saved, history == History::kUnknown ? *saved.cut : cut, next_time);
        DLOG_CO_TRY(co_await scan_segments(at_, &saved, &builder));
        endings_[i] = builder.finish();
        endings_[i].is_by_record_time = history == History::kUnknown;
        co_return {};
    }

    Task<Result<void>> advance_sequence(std::size_t i) {
        const auto& [topic, saved] = partitions_[i];
        const auto later_value = saved->cut ? saved->cut->later_value : std::nullopt;
        if (endings_[i].whole_end == saved->end && !later_value) co_return {};
        auto scan = SequenceScan::of(topic->definition, endings_[i].whole_end);
        if (!scan) co_return {};
        DLOG_CO_TRY(co_await scan_segments(at_, saved, &*scan));
        if (later_value) scan->add_later(*later_value);
        scan->advance(endings_[i], saved->caught_up_at);
        co_return {};
    }

    const Destination at_;
    const std::vector<RestoredPartition> partitions_;
    const RestorePoint point_;
    std::vector<FoundCut> cuts_;
    TransactionSet undone_;
    std::vector<Ending> endings_;
};

}  // namespace

Task<Result<std::vector<Ending>>> find_endings(Destination at,
                                               std::vector<RestoredPartition> partitions,
                                               RestorePoint point) {
    point.uses_record_time = point.uses_record_time && point.time;
    EndingSearch search(at, std::move(partitions), point);
    co_return co_await search.run();
}

}  // namespace dlog::backup
