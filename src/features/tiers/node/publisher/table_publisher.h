/// Publishes the Iceberg table of one tiered topic.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/ranges.h"
#include "iceberg/columnar/export_request.h"
#include "port/task.h"
#include "tiers/node/coordinator/segment_lists.h"
#include "tiers/node/publisher/context.h"
#include "tiers/publication/history.h"

namespace dlog::publisher {

/// Exists for each tiered topic whose partition 0 this node leads. A visit has these steps:
/// 1. It reads the pointer, and loads the state if another node has changed it. After that, or
///    after a failure, it raises the pointer's version and deletes the orphans. If the topic is not
///    a table, it empties the pointer instead, which makes all objects orphans, and ends.
/// 2. It drops the files whose records the log has deleted or lost, and commits.
/// 3. If the topic's definition may have changed, it requests the schema from the column builder.
/// 4. It trims, appends and merges, and commits after each. A failed export ends only its step.
class TablePublisher {
  public:
    TablePublisher(Context& context, TopicId topic) : context_(context), topic_(topic) {}

    /// Whether the topic is tiered, this node leads its partition 0, and the node is not stopping.
    [[nodiscard]] bool is_led() const;
    [[nodiscard]] bool is_running() const { return is_running_; }
    [[nodiscard]] bool is_due() const { return !is_running_ && context_.now() >= due_ && is_led(); }
    void topic_changed() { due_ = {}; }
    /// The time since the table last had all committed records.
    [[nodiscard]] Duration lag() const;
    /// Returns false if the visit has failed.
    [[nodiscard]] port::Task<bool> visit();

  private:
    using Outcome = port::Task<Result<void>>;

    [[nodiscard]] bool is_wanted() const;
    [[nodiscard]] Result<void> check_wanted() const;
    [[nodiscard]] tiercoordinator::SegmentLists& lists() const;
    [[nodiscard]] columnar::ExportRequest request_for(std::int32_t partition,
                                                      publication::Range range) const;
    /// Calls `work(core, partition)` on the core of partition 0, if this node leads it.
    template <class Work>
    [[nodiscard]] port::Task<void> with_first_partition(Work work);

    [[nodiscard]] Outcome run();
    [[nodiscard]] Outcome load(std::string pointer);
    [[nodiscard]] Outcome set_pointer(std::string pointer);
    [[nodiscard]] Outcome remove_orphans();
    [[nodiscard]] Outcome remove(std::vector<std::string> names);
    /// Queries the partitions' leaders, also for the end of each of `epochs` that is not -1.
    [[nodiscard]] port::Task<Result<std::vector<client::RangeResponse>>> query_log(
        std::vector<std::int32_t> epochs);
    [[nodiscard]] Outcome follow_log();
    [[nodiscard]] Outcome follow_schema();
    [[nodiscard]] Outcome run_step(publication::Step step);
    /// Adds one file to the job. Returns false if the job is obsolete.
    [[nodiscard]] port::Task<Result<bool>> export_file(publication::Job* job);
    [[nodiscard]] Outcome commit(bool is_merge);
    /// Keeps the first error of a visit that continues.
    void note(Result<void> outcome);

    Context& context_;
    const TopicId topic_;
    bool is_running_ = false;
    Instant due_ = {};
    Instant complete_at_ = context_.now();
    Instant orphans_at_ = {};
    Instant rows_at_ = {};  ///< The earliest time at which a keyed table is exported again.
    std::int64_t definitions_version_ = -1;  ///< As of the last request for the schema.
    Backoff backoff_;

    tiers::ClaimId claim_;
    tiers::TablePointer pointer_;
    publication::State state_;  ///< The state that `pointer_` names.

    // The members below belong to the current visit.
    std::string name_;
    std::vector<publication::Range> log_;
    publication::Layers layers_;
    bool has_more_ = false;  ///< The next visit should follow at once.
    std::string error_;
};

}  // namespace dlog::publisher
