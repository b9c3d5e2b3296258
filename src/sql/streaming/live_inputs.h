/// The inputs of one refresh: finds the new records, and builds queries over the rows that they
/// affect.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "contract/pause.h"
#include "session/streamsession/live_session.h"
#include "statements/live/progress.h"
#include "streaming/live_plan.h"

namespace dlog::duck {

/// For each of `LivePlan::inputs`, the cuts of its partitions.
using InputCuts = std::vector<PinnedLog::Ranges>;

/// Returns the cuts of a new snapshot. Throws on error.
InputCuts current_cuts(LiveSession& session, const LivePlan& plan);

/// The inputs of one refresh. Advances `progress` to the cuts that the refresh covers. The
/// constructor's arguments must outlive it, and its functions throw on error. A `source` is an
/// index into the plan's sources, and a "log" is an input without a PRIMARY KEY.
class LiveInputs {
  public:
    LiveInputs(LiveSession& session, const LivePlan& plan, InputCuts cuts,
               live::Progress& progress);
    LiveInputs(const LiveInputs&) = delete;
    LiveInputs& operator=(const LiveInputs&) = delete;
    ~LiveInputs() { session_.pinned().hide_parts(); }

    /// Whether records that the result was computed from are gone: deleted at the start of the
    /// input, or truncated at the end of any input.
    [[nodiscard]] bool has_lost_start(const contract::Topic& input) const;
    [[nodiscard]] bool have_lost_end() const;
    /// Whether the progress did not have the input, as after a topic was created again.
    [[nodiscard]] bool is_unknown(const contract::Topic& input) const {
        return inputs_.at(input.first_id()).is_unknown;
    }
    /// Whether the source has offsets beyond the progress.
    [[nodiscard]] bool has_backlog(std::size_t source) const;
    /// Whether records have been deleted from the input, or from any log, since `restart_empty`.
    [[nodiscard]] bool is_trimmed(const contract::Topic& input) const;
    [[nodiscard]] bool has_trimmed_log() const;
    /// Resets the progress, so that all records count as new.
    void restart_empty();
    /// Pins the input ranges that statements see, with about `records_max` new offsets per log at
    /// most. Call it before the functions below.
    void pin(std::int64_t records_max);

    [[nodiscard]] bool is_behind() const { return is_behind_; }
    [[nodiscard]] bool has_changed() const;
    [[nodiscard]] bool has_changed(std::size_t source) const;
    [[nodiscard]] std::int64_t offset_count(std::size_t source) const;
    /// Returns the inputs' offsets. The next refresh is due when one of them changes.
    [[nodiscard]] std::vector<contract::Pause::Watched> watched() const;

    /// Adds the new records to the indexes that map event times to offsets.
    void read_times(std::int64_t now_us);
    /// Updates each partition's event time from its new records, and returns the watermark. Call it
    /// once, after `read_times`, and only if `LivePlan::clock` is set.
    [[nodiscard]] std::int64_t advance_watermark(std::int64_t now_us);
    /// Set if the plan has an idle timeout. Call it after `advance_watermark`.
    [[nodiscard]] std::optional<live::IdleTimeout> idle_timeout();
    /// Whether a record of the log from this event time on can have been deleted.
    [[nodiscard]] bool may_have_lost(std::size_t source, std::int64_t time);
    /// Whether the watermark can advance without a new record, when a partition becomes idle.
    [[nodiscard]] bool has_active_partition(std::int64_t now_us);
    /// Returns the oldest time among the source's new records, or nullopt if none has a time.
    [[nodiscard]] std::optional<std::int64_t> oldest_new(std::size_t source) const;
    /// Loads the before and after images of the changed rows of keyed sources. Returns false if
    /// there are too many, or if the topic no longer has the required history.
    [[nodiscard]] bool read_changed_rows();

    /// Returns the number of new records, or new rows of keyed sources, that have an `_error`.
    [[nodiscard]] std::int64_t count_new_misfits();

    /// Restricts the SELECT to the new records of an append-only source.
    void keep_new(duckdb::SelectNode& select, std::size_t source);
    /// Restricts the SELECT to the offsets of a log that may hold records at or after `time`. With
    /// `is_old`, also excludes the new records. Returns false if no old record is skipped.
    bool keep_since(duckdb::SelectNode& select, std::size_t source, std::int64_t time, bool is_old);

    /// Returns copies of the SELECT that together read each new row of its FROM exactly once. No
    /// source on the right of a LEFT JOIN may have changed. Changes of keyed sources are included
    /// only with `updated` and `negated`, whose copies read each new and each removed row of these.
    std::vector<SelectTree> added(const duckdb::SelectNode& select,
                                  const duckdb::SelectNode* updated = nullptr,
                                  const duckdb::SelectNode* negated = nullptr);
    /// Returns copies of the SELECT that together read a superset of the FROM rows that the changes
    /// affect, in their current state or, with `is_old`, in their previous state.
    std::vector<SelectTree> reached(const duckdb::SelectNode& select, bool is_old);

  private:
    using Offsets = std::vector<std::int64_t>;
    struct Input {
        contract::TopicPtr topic;
        PinnedLog::Ranges ranges;    ///< up to where this refresh reads
        PinnedLog::Ranges old = {};  ///< the cuts of the previous refresh
        Offsets from = {};           ///< the first offset of each partition that may be new
        bool is_unknown = false;
    };
    /// The table names under which statements read the changed rows of a keyed source.
    struct Images {
        std::string before;
        std::string after;
    };

    [[nodiscard]] const Input& input_of(std::size_t source) const;
    [[nodiscard]] std::vector<live::TimeIndex>& times(std::size_t source);
    [[nodiscard]] std::vector<live::TimeIndex>& event_times();
    void count_future_records(std::int64_t now_us);
    [[nodiscard]] std::int64_t hold_watermark(std::int64_t before, std::int64_t after);
    [[nodiscard]] static bool has_new(const Input& input);
    /// Returns the changed keys by partition, or nullopt if there are too many.
    [[nodiscard]] std::optional<std::vector<std::vector<std::string>>> changed_keys(
        const Input& input);
    std::string show(std::size_t source, char slot, const Offsets& firsts, bool is_old);
    std::string show_new(std::size_t source);
    void redirect(duckdb::SelectNode& select, std::size_t source, const std::string& name) const;
    /// In an interval join of two streams, restricts the other stream to the records that the new
    /// records of `source` can match.
    void narrow_others(duckdb::SelectNode& select, std::size_t source, bool keeps_earlier_old);
    void turn_back(duckdb::SelectNode& select, std::size_t source);
    /// Returns the tables that show the source's new records, or its changed rows.
    std::vector<std::string> changed_tables(std::size_t source);

    LiveSession& session_;
    const LivePlan& plan_;
    live::Progress& progress_;
    std::map<std::string, Input> inputs_;  ///< by topic id
    std::map<std::size_t, std::int64_t> oldest_new_;
    /// For each partition of the source that drives the watermark: the newest event time among its
    /// new records. A record far in the future counts at most with its Kafka timestamp.
    std::map<std::size_t, std::int64_t> newest_new_;
    bool has_future_records_ = false;
    std::map<std::size_t, Images> images_;
    bool is_behind_ = false;
};

}  // namespace dlog::duck
