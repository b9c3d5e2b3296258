/// Reads the committed records of a compacted topic as rows, and tracks its position.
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
#include "port/task.h"
#include "record/reader.h"
#include "tablefiles/mapped/error.h"
#include "tablefiles/tablefile/layout.h"
#include "tablefiles/tablefile/row.h"

namespace dlog::mapped {

/// Belongs to one core. Calls fail with kOutdated if the rows returned so far no longer reflect the
/// topic. After an error the reader can only be closed. Call `co_await close()` before destroying
/// it.
class TopicReader {
  public:
    TopicReader(client::Cluster& cluster, std::string topic);

    /// Starts reading at the beginning of the topic.
    [[nodiscard]] port::Task<Result<void>> begin();
    /// Resumes from the position stored in a table file.
    [[nodiscard]] port::Task<Result<void>> resume(TopicId id, tablefile::Progress progress);

    /// During the callback, `progress()` already includes the row.
    using Take = std::function<Result<void>(const tablefile::Row&)>;
    /// Passes the rows of the next fetch responses to `take`. Returns after a short wait if there
    /// are none.
    [[nodiscard]] port::Task<Result<void>> read(Take take);
    [[nodiscard]] port::Task<void> close() { return fetcher_.close(); }

    [[nodiscard]] TopicId topic_id() const { return id_; }
    [[nodiscard]] const tablefile::Progress& progress() const { return progress_; }
    /// True once the reader has read everything that the topic had at `begin`, up to any open
    /// transaction.
    [[nodiscard]] bool has_caught_up() const { return progress_.as_of != kNoTimestamp; }
    /// False if the broker did not return the topic's settings, so they were not validated.
    [[nodiscard]] bool knows_settings() const { return knows_settings_; }
    /// True if the topic's compaction strategy lets an earlier record win over a later one.
    [[nodiscard]] bool has_ranks() const { return strategy_.is_ranked(); }
    /// True if the topic has a PRIMARY KEY and several partitions, so that a key is valid in only
    /// one partition.
    [[nodiscard]] bool skips_misplaced() const { return skips_misplaced_; }
    /// The number of values skipped because they were in the wrong partition.
    [[nodiscard]] std::uint64_t misplaced_count() const { return misplaced_count_; }
    /// How long compaction retains a tombstone.
    [[nodiscard]] std::int64_t delete_retention_ms() const { return delete_retention_ms_; }

  private:
    /// Tracks the time up to which one partition has been read.
    struct Freshness {
        Timestamp as_of = kNoTimestamp;
        /// A lower bound for the send time of the in-flight or next fetch request.
        Timestamp asked_after;
        /// The partition ended at or before `goal` at `goal_time`.
        Offset goal = kNoOffset;
        Timestamp goal_time;
    };

    [[nodiscard]] port::Task<Result<std::size_t>> describe();
    [[nodiscard]] port::Task<Result<void>> choose_address();
    [[nodiscard]] port::Task<Result<std::vector<client::Fetched>>> poll();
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
    /// Replaces `address_` in the error with the topic's name.
    [[nodiscard]] client::Error named(client::Error error) const;
    template <class T>
    [[nodiscard]] Result<T> named(client::Result<T> result) const;
    [[nodiscard]] Timestamp now() const;

    client::Cluster& cluster_;
    const std::string topic_;
    /// The topic's reserved name, which a rename cannot redirect. It is `topic_` if the cluster has
    /// no catalog, and so no renames.
    std::string address_;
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
    /// When the topic's id and partition count were last confirmed.
    Timestamp shape_time_;
};

}  // namespace dlog::mapped
