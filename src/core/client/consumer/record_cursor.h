/// Reads the committed records of one partition, one fetch at a time.
#pragma once

#include <optional>
#include <string>

#include "client/consumer/fetcher.h"
#include "record/reader.h"

namespace dlog::client {

/// Polls a fetcher with one partition, assigned at `from`, until it advances or fails, and then
/// closes it. Fails with `timeout` at the deadline. A single response can be empty while the leader
/// downloads the records from tiered storage, or does not know yet that they are committed.
[[nodiscard]] port::Task<Result<Fetched>> fetch_past(Cluster* cluster, Fetcher* fetcher,
                                                     Offset from, Instant deadline, Error timeout);

/// Fetches about a megabyte of committed records from `from` on. Times out if the partition has
/// none by the cluster's default deadline. For `keeps_all_batches`, see `FetcherConfig`. With a
/// `cut`, it reads past open transactions.
[[nodiscard]] port::Task<Result<Fetched>> fetch_once(Cluster* cluster, std::string topic,
                                                     std::int32_t partition, Offset from,
                                                     bool keeps_all_batches = false,
                                                     std::optional<CutFilter> cut = {});

/// Iterates over the records of a fetch, from the requested offset on. The fetch must outlive the
/// iteration.
class RecordCursor {
  public:
    explicit RecordCursor(const Fetched& fetched) : fetched_(&fetched) {}

    /// Returns null at the end. A record is valid until the next call.
    [[nodiscard]] Result<const record::Record*> next();
    /// Starts on another fetch, and reuses the decompression buffer. The last one must have ended.
    void restart(const Fetched& fetched);

  private:
    record::Result<bool> advance();

    const Fetched* fetched_;
    std::size_t next_batch_ = 0;
    record::ReaderScratch scratch_;
    std::optional<record::BatchReader> reader_;
    record::Record record_;
};

}  // namespace dlog::client
