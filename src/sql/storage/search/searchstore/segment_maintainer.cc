#include "search/searchstore/segment_maintainer.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

/// The pause between two visits of an index that had no work.
constexpr std::int64_t kIndexVisitPauseMs = 1'000;

class SegmentMaintainer final : public contract::ColumnMaintainer {
  public:
    SegmentMaintainer(std::unique_ptr<contract::ColumnMaintainer> columns,
                      duckdb::shared_ptr<SegmentStore> store)
        : columns_(std::move(columns)), store_(std::move(store)) {}

    contract::Result<bool> keep(const Turn& turn) override {
        for (int i = 0; i < 2; ++i) {
            is_segments_turn_ = !is_segments_turn_;
            auto has_worked = is_segments_turn_ ? keep_segments(turn) : columns_->keep(turn);
            if (has_worked.value_or(true)) return has_worked;
        }
        return false;
    }

    contract::ColumnUsage usage() override {
        contract::ColumnUsage usage = columns_->usage();
        usage.made_rows += store_->counters().made_rows;
        usage.merged_rows += store_->counters().merged_rows;
        usage.failed_jobs += store_->counters().failed_jobs;
        return usage;
    }

  private:
    struct Visit {
        SearchIndex index;
        std::int64_t due_ms = 0;
        std::size_t next_partition = 0;
    };

    /// Matches the store's indexes with the tables' definitions, and discards the others.
    contract::Result<void> find_indexes(const Turn& turn) {
        const std::vector<std::string> ids = store_->ids();
        const auto is_current = [&](const std::string& id) {
            const auto found = visits_.find(id);
            // `dlog forget` changes an encrypted topic without a new version of the metadata.
            return found != visits_.end() &&
                   (found->second.index.topic->secrecy.empty() || turn.now_ms < listing_due_ms_);
        };
        const bool is_same = turn.topics_version >= 0 && turn.topics_version == topics_version_;
        const std::vector<std::string> altered = store_->tables_with_new_indexes();
        if (ids.empty() && altered.empty()) return {};
        if (is_same && std::ranges::all_of(ids, is_current)) return {};
        DLOG_TRY_ASSIGN(const std::vector<contract::TopicPtr> topics, turn.log.topics());
        topics_version_ = turn.topics_version;
        listing_due_ms_ = turn.now_ms + 4 * kIndexVisitPauseMs;
        std::map<std::string, Visit> visits;
        for (const contract::TopicPtr& topic : topics) {
            if (!topic->is_readable) continue;
            for (SearchIndex& index : search_indexes(topic)) {
                const std::string id = SegmentStore::id_of(index);
                if (!std::ranges::binary_search(ids, id)) {
                    if (std::ranges::count(altered, topic->name) == 0) continue;
                    store_->note_use(index);
                }
                (visits[id] = visits_[id]).index = std::move(index);
            }
        }
        visits_ = std::move(visits);
        for (const std::string& id : ids)
            if (!visits_.contains(id)) store_->discard(id);
        return {};
    }

    contract::Result<bool> keep_segments(const Turn& turn) {
        DLOG_TRY(find_indexes(turn));
        // Indexes and partitions take turns, so that a large one does not starve the others.
        auto next = visits_.upper_bound(last_id_);
        for (std::size_t left = visits_.size(); left > 0; --left, ++next) {
            if (next == visits_.end()) next = visits_.begin();
            last_id_ = next->first;
            Visit& visit = next->second;
            if (turn.now_ms < visit.due_ms) continue;
            visit.due_ms = turn.now_ms + kIndexVisitPauseMs;
            try {
                if (!work(turn, visit)) continue;
                visit.due_ms = turn.now_ms;
                return true;
            } catch (const std::exception& thrown) {
                contract::Error error = error_from(duckdb::ErrorData(thrown), {});
                error.message = "index " + visit.index.definition.name + ": " + error.message;
                return std::unexpected(std::move(error));
            }
        }
        return false;
    }

    bool work(const Turn& turn, Visit& visit) {
        const SearchIndex& index = visit.index;
        const auto ranges = value_or_raise(turn.log.ranges({&index.topic, 1})).at(0);
        const auto tick = [&] {
            if (!turn.pause()) throw duckdb::InterruptException();
        };
        for (std::size_t left = ranges.size(); left > 0; --left) {
            const std::size_t number = visit.next_partition++ % ranges.size();
            const SegmentStore::Target target{turn.log, index, static_cast<std::int32_t>(number),
                                              ranges[number]};
            store_->sweep(target);
            // Encrypted values are read only on behalf of a statement.
            if (has_segment_files(*index.topic) && store_->work(target, tick)) return true;
        }
        return false;
    }

    const std::unique_ptr<contract::ColumnMaintainer> columns_;
    const duckdb::shared_ptr<SegmentStore> store_;
    bool is_segments_turn_ = true;
    std::map<std::string, Visit> visits_;
    std::string last_id_;
    std::int64_t topics_version_ = -1;
    std::int64_t listing_due_ms_ = 0;
};

}  // namespace

std::unique_ptr<contract::ColumnMaintainer> with_segment_maintenance(
    std::unique_ptr<contract::ColumnMaintainer> columns, duckdb::shared_ptr<SegmentStore> store) {
    return std::make_unique<SegmentMaintainer>(std::move(columns), std::move(store));
}

}  // namespace dlog::duck
