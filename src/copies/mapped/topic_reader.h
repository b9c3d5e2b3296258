/// Reads the committed records of a compacted topic as rows, and knows how far it has come.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/compaction_strategy.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/consumer/fetcher.h"
#include "mapped/error.h"
#include "port/task.h"
#include "record/reader.h"
#include "tablefile/layout.h"
#include "tablefile/row.h"

namespace dlog::mapped {

/// Belongs to one core. Its calls fail with kOutdated if the rows that it has returned no longer
/// add up to the topic. After a failure it can only be closed: `co_await close()` before it is
/// destroyed.
class TopicReader {
  public:
    TopicReader(client::Cluster& cluster, std::string topic);

    /// Begins at the start of the topic.
    [[nodiscard]] port::Task<Result<void>> begin();
    /// Goes on where a file has come to.
    [[nodiscard]] port::Task<Result<void>> resume(TopicId id, tablefile::Progress progress);

    /// During the call `progress()` includes the row.
    using Take = std::function<Result<void>(const tablefile::Row&)>;
    /// Hands the rows of the next answers to `take`. Returns within a moment if there are none.
    [[nodiscard]] port::Task<Result<void>> read(Take take);
    [[nodiscard]] port::Task<void> close() { return fetcher_.close(); }

    [[nodiscard]] TopicId topic_id() const { return id_; }
    [[nodiscard]] const tablefile::Progress& progress() const { return progress_; }
    /// True once it has read all that the topic had at `begin`, up to any open transaction.
    [[nodiscard]] bool has_caught_up() const { return progress_.as_of != kNoTimestamp; }
    /// False if the broker has not shown the topic's settings, which were not checked then.
    [[nodiscard]] bool knows_settings() const { return knows_settings_; }
    /// The topic has a compaction strategy under which a later record can lose.
    [[nodiscard]] bool has_ranks() const { return strategy_.is_ranked(); }
    /// The topic has a PRIMARY KEY and several partitions, so a key is valid in only one of them.
    [[nodiscard]] bool skips_misplaced() const { return skips_misplaced_; }
    /// The number of values that were skipped for that reason.
    [[nodiscard]] std::uint64_t misplaced_count() const { return misplaced_count_; }
    /// How long compaction keeps a deletion.
    [[nodiscard]] std::int64_t delete_retention_ms() const { return delete_retention_ms_; }

  private:
    /// Turns offsets into times for one partition.
    struct Freshness {
        Timestamp as_of = kNoTimestamp;
        /// The request that is under way, or the next one, is not sent before this time.
        Timestamp asked_after;
        /// The partition ended at or before `goal` at `goal_time`.
        Offset goal = kNoOffset;
        Timestamp goal_time;
    };

    [[nodiscard]] port::Task<Result<std::size_t>> describe();
    [[nodiscard]] port::Task<Result<void>> load_strategy();
    [[nodiscard]] port::Task<Result<void>> check_settings();
    [[nodiscard]] port::Task<Result<void>> check_shape();
    [[nodiscard]] port::Task<Result<void>> check_epochs(Instant deadline);
    [[nodiscard]] port::Task<Result<void>> recheck();
    void assign();
    [[nodiscard]] Result<void> check_answer(const client::Fetched& fetched) const;
    [[nodiscard]] bool has_new_epoch(const client::Fetched& fetched) const;
    [[nodiscard]] Result<void> read_batch(const client::Fetched& fetched, ByteView batch,
                                          const Take& take);
    void note_answer(const client::Fetched& fetched, Timestamp polled_at);
    [[nodiscard]] std::unexpected<Error> outdated(std::string_view change) const;
    [[nodiscard]] Timestamp now() const;

    client::Cluster& cluster_;
    const std::string topic_;
    client::Fetcher fetcher_;
    record::ReaderScratch scratch_;
    TopicId id_;
    tablefile::Progress progress_;
    std::vector<Freshness> freshness_;
    CompactionStrategy strategy_;
    bool knows_settings_ = false;
    bool skips_misplaced_ = false;
    std::uint64_t misplaced_count_ = 0;
    Instant recheck_at_;
    std::int64_t delete_retention_ms_ = 86'400'000;
    /// When the topic was last seen with this id and these partitions.
    Timestamp shape_time_;
};

}  // namespace dlog::mapped
