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
#include "hashing/perfect_hash.h"
#include "mapped/error.h"
#include "mapped/locked_file.h"
#include "mapped/spool.h"
#include "mapped/topic_reader.h"
#include "port/task.h"

namespace dlog::mapped {

struct KeeperConfig {
    std::string topic;
    std::string path;
    /// If it is not given, a file keeps its builder, and a new one gets the default.
    std::optional<hashing::Builder> builder = {};
    /// If it is not given, each file gets a random one.
    std::optional<hashing::Secret> secret = {};
    unsigned threads = 1;
    /// While a topic is read, replaced rows are dropped once all rows have this size.
    std::uint64_t spooled_bytes_least = 512 << 20;
};

/// Is told what a keeper does, on the keeper's thread.
class Listener {
  public:
    virtual ~Listener() = default;
    /// The topic is being read from its start; these are the sums so far.
    virtual void read(std::uint64_t /*records*/, std::uint64_t /*bytes*/) {}
    /// The topic may be unfit for a table file: this client may not see its settings.
    virtual void lacks_settings() {}
    /// A file was made from all of the topic, of whose keys so many lie in several partitions.
    virtual void built(std::uint64_t /*spread_keys*/) {}
    /// A value outside its key's partition was skipped. Called once for each pass over the topic.
    virtual void skips_misplaced() {}
    /// The file will be built again, for this reason.
    virtual void rebuilds(const Error& /*reason*/) {}
    virtual void follows() {}
    /// The keeper waits for the lock, which a different process holds.
    virtual void stands_by() {}
    /// Returns whether to try again.
    [[nodiscard]] virtual bool failed(const Error& /*error*/) { return true; }
};

/// Belongs to one core, which it blocks while it writes. One call at a time.
class Keeper {
  public:
    Keeper(client::Cluster& cluster, KeeperConfig config, Listener& listener)
        : cluster_(cluster), config_(std::move(config)), listener_(listener) {}

    /// Writes the file from all that the topic has now. Fails if another process keeps it.
    [[nodiscard]] port::Task<Result<void>> build();
    /// Goes on with the file that is there, or builds it, and appends each change. Returns when the
    /// cluster is closed, or with a failure after which the listener wants no other try.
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
    KeeperConfig config_;
    Listener& listener_;
    std::unique_ptr<TopicReader> reader_;
    std::optional<KeptFile> file_;
    Duration pause_;  ///< before the next try
};

/// The error for a file that is asked for as the table of another topic.
[[nodiscard]] Result<void> check_topic(const MappedFile& file, std::string_view topic);

}  // namespace dlog::mapped
