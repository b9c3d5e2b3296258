/// The background reads of tiered storage on one core, and their results. A read outlives the Fetch
/// that started it, so that a store that is slower than max.wait.ms still serves the next Fetch.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <tuple>

#include "base/ids.h"
#include "base/time.h"
#include "partition/partition_types.h"
#include "partition/remote_log.h"
#include "port/sync.h"

namespace dlog::partition {

/// Owned by one core. A read reserves its memory before it starts.
class RemoteFetches {
  public:
    static constexpr std::size_t kBytesMax = 64 << 20;

    using Key = std::tuple<TopicId, PartitionId, Offset>;
    struct Fetch {
        std::size_t size_bytes = 0;
        std::optional<Result<RemoteBatches>> result = {};  ///< Not set while the read runs.
        Instant finished = {};
        /// A Fetch has taken the batches. It may take them again while it waits for min.bytes.
        bool is_served = false;
    };

    /// The pointer is valid until the next call of another function.
    [[nodiscard]] Fetch* find(const Key& key);
    /// Adds a running read. Returns false if other reads and their unclaimed results leave no
    /// memory for it.
    [[nodiscard]] bool begin(const Key& key, std::size_t size_bytes, Instant now);
    void finish(const Key& key, Result<RemoteBatches> result, Instant now);
    /// Drops the result of a finished read.
    void erase(const Key& key);
    /// Drops the results that were served, and those that no Fetch has claimed for seconds.
    void expire(Instant now);

    /// Each running read holds this gate.
    [[nodiscard]] port::Gate& running() { return running_; }

  private:
    std::map<Key, Fetch> fetches_;
    std::size_t size_bytes_ = 0;
    port::Gate running_;
};

}  // namespace dlog::partition
