/// Builds the table file of a topic, and keeps it up to date.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/time.h"
#include "client/cluster.h"
#include "port/task.h"
#include "tablefiles/hashing/perfect_hash.h"
#include "tablefiles/mapped/error.h"
#include "tablefiles/mapped/locked_file.h"
#include "tablefiles/mapped/spool.h"
#include "tablefiles/mapped/topic_reader.h"

namespace dlog::mapped {

struct RefresherConfig {
    std::string topic;
    std::string path;
    /// If unset, an existing file keeps its hash builder, and a new file gets the default.
    std::optional<hashing::Builder> builder = {};
    /// If unset, each file gets a random hash secret.
    std::optional<hashing::Secret> secret = {};
    unsigned threads = 1;
    /// While the topic is read, superseded rows are dropped once the on-disk row buffer reaches
    /// this size.
    std::uint64_t spooled_bytes_min = 512 << 20;
};

/// Receives the refresher's events, on the refresher's thread.
class Listener {
  public:
    virtual ~Listener() = default;
    /// Reports the running totals while the topic is read from its start.
    virtual void read(std::uint64_t /*records*/, std::uint64_t /*bytes*/) {}
    /// Called if the client lacks the privilege to describe the topic's settings, which therefore
    /// cannot be validated.
    virtual void lacks_settings() {}
    /// A file was built from the whole topic. `spread_keys` counts the keys that occur in several
    /// partitions.
    virtual void built(std::uint64_t /*spread_keys*/) {}
    /// Called once per pass over the topic if a record was skipped because its key belongs in
    /// another partition.
    virtual void skips_misplaced() {}
    /// The file is about to be rebuilt for the given reason.
    virtual void rebuilds(const Error& /*reason*/) {}
    virtual void follows() {}
    /// The refresher is on standby, because another process holds the lock.
    virtual void stands_by() {}
    /// Returns whether to retry.
    [[nodiscard]] virtual bool failed(const Error& /*error*/) { return true; }
};

/// Belongs to one core, and blocks it during file writes. Only one call may run at a time.
class Refresher {
  public:
    Refresher(client::Cluster& cluster, RefresherConfig config, Listener& listener)
        : cluster_(cluster), config_(std::move(config)), listener_(listener) {}

    /// Builds the file from the topic's current contents. Fails if another process holds the file's
    /// lock.
    [[nodiscard]] port::Task<Result<void>> build();
    /// Resumes the existing file, or builds a new one, and appends each change. Returns when the
    /// cluster is closed, or with an error that the listener declines to retry.
    [[nodiscard]] port::Task<Result<void>> follow();

  private:
    [[nodiscard]] port::Task<Result<void>> keep();
    [[nodiscard]] port::Task<Result<void>> resume();
    [[nodiscard]] port::Task<Result<void>> rebuild();
    [[nodiscard]] port::Task<Result<void>> read_whole_topic();
    [[nodiscard]] port::Task<Result<void>> follow_tail();
    [[nodiscard]] port::Task<Result<void>> read(TopicReader::Take take);
    [[nodiscard]] port::Task<void> close_reader();
    [[nodiscard]] port::Task<bool> pause(Duration span);

    [[nodiscard]] Result<void> check_old_file();
    [[nodiscard]] Result<void> drop_replaced(Spool& spool);
    [[nodiscard]] Result<std::uint64_t> write(const tablefile::Rows& rows);
    [[nodiscard]] Result<void> take_file();
    [[nodiscard]] Result<void> append(const tablefile::Row& row);
    [[nodiscard]] Result<void> merge(MappedFile& file, const tablefile::Rows& more);
    [[nodiscard]] hashing::Secret secret_for(std::uint64_t attempt) const;
    [[nodiscard]] hashing::ForEach for_each() const;

    client::Cluster& cluster_;
    RefresherConfig config_;
    Listener& listener_;
    std::unique_ptr<TopicReader> reader_;
    std::optional<LockedFile> file_;
    Backoff backoff_;
};

/// Fails if `file` was built from a topic other than `topic`.
[[nodiscard]] Result<void> check_topic(const MappedFile& file, std::string_view topic);

}  // namespace dlog::mapped
