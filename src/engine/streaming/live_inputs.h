/// The inputs of one refresh: which records are new, and queries over the rows that these reach.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "streaming/live_plan.h"
#include "streaming/live_session.h"
#include "contract/pause.h"
#include "live/progress.h"

namespace dlog::duck {

/// It moves `progress` on to the records that the refresh covers. Its arguments outlive it, and its
/// functions throw. Sources are named by their places in the plan.
class LiveInputs {
  public:
    /// Asks the log where the inputs end.
    LiveInputs(LiveSession& session, const LivePlan& plan, live::Progress& progress);
    LiveInputs(const LiveInputs&) = delete;
    LiveInputs& operator=(const LiveInputs&) = delete;
    ~LiveInputs() { session_.pinned().hide_parts(); }

    /// Whether records that the rows were computed from are gone: at the start of a log, or at the
    /// end of any input.
    [[nodiscard]] bool have_lost_start() const;
    [[nodiscard]] bool have_lost_end() const;
    /// From now on all records count as new.
    void begin_anew();
    /// Lets statements see the inputs, with at most so many new offsets of a log. Afterwards the
    /// functions below may be called.
    void pin(std::int64_t records_most);

    [[nodiscard]] bool is_behind() const { return is_behind_; }
    [[nodiscard]] bool has_changed() const;
    [[nodiscard]] bool has_changed(std::size_t source) const;
    [[nodiscard]] bool is_trimmed() const;
    /// Returns the ends of the inputs. The next refresh is due when one of them moves.
    [[nodiscard]] std::vector<contract::Pause::Watched> watched() const;

    /// Adds the new records to the indexes of times.
    void read_times(std::int64_t now_us);
    /// Adds the new records to the partitions' event times, and returns the watermark. Call it
    /// once, after `read_times`, for a plan with a clock.
    [[nodiscard]] std::int64_t advance_watermark(std::int64_t now_us);
    /// The oldest time among the source's new records. Returns nothing if none has a time.
    [[nodiscard]] std::optional<std::int64_t> oldest_new(std::size_t source) const;
    /// Finds the rows of keyed sources that have changed, as they were and as they are. Returns
    /// false if they are too many, or if the topic's history does not reach back so far.
    [[nodiscard]] bool read_changed_rows();

    /// Lets the SELECT read only the new records of a log.
    void keep_new(duckdb::SelectNode& select, std::size_t source);
    /// Lets it read a log from an offset on before which all records are older than `time`, and
    /// without the new records if `is_old`. Returns false if that leaves no old record out.
    bool keep_since(duckdb::SelectNode& select, std::size_t source, std::int64_t time, bool is_old);

    /// Variants of the SELECT that together read each new row of its FROM once. No source with a
    /// LEFT JOIN may have changed. Changes of keyed sources count only with `negated`, of which
    /// further variants read each row that has gone.
    std::vector<SelectTree> added(const duckdb::SelectNode& select,
                                  const duckdb::SelectNode* negated = nullptr);
    /// Variants that together read at least all rows of its FROM that the changes reach, as these
    /// are now or as they were.
    std::vector<SelectTree> reached(const duckdb::SelectNode& select, bool is_old);

  private:
    using Offsets = std::vector<std::int64_t>;
    struct Input {
        contract::TopicPtr topic;
        PinnedLog::Ranges ranges;  ///< as far as the refresh reads
        Offsets from;              ///< the first new offset of each partition
    };
    /// The names by which statements read the changed rows of a keyed source.
    struct Images {
        std::string before;
        std::string after;
    };

    [[nodiscard]] const Input& input_of(std::size_t source) const;
    [[nodiscard]] std::vector<live::TimeIndex>& times(std::size_t source);
    [[nodiscard]] std::vector<live::TimeIndex>& event_times(std::int64_t now_us);
    void count_future_records(std::int64_t now_us);
    [[nodiscard]] static bool has_new(const Input& input);
    /// Returns them by partition, or nothing if they are too many.
    [[nodiscard]] std::optional<std::vector<std::vector<std::string>>> changed_keys(
        const Input& input);
    std::string show(std::size_t source, char slot, const Offsets& firsts, bool is_old);
    void redirect(duckdb::SelectNode& select, std::size_t source, const std::string& name) const;
    /// Narrows the other log of an interval join to what the new records of `source` can match.
    void narrow_others(duckdb::SelectNode& select, std::size_t source, bool keeps_earlier_old);
    void turn_back(duckdb::SelectNode& select, std::size_t source);
    ExpressionTree matches_change(std::size_t source);

    LiveSession& session_;
    const LivePlan& plan_;
    live::Progress& progress_;
    std::map<std::string, Input> inputs_;  ///< by the topic's id
    std::map<std::size_t, std::int64_t> oldest_new_;
    /// By partition of the clock: the newest time among its new records that counts for the
    /// watermark.
    std::map<std::size_t, std::int64_t> newest_new_;
    bool has_future_records_ = false;
    std::map<std::size_t, Images> images_;
    bool is_behind_ = false;
};

}  // namespace dlog::duck
