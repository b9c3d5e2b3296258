/// Reads a range of a partition for the SQL engine.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "client/consumer/fetcher.h"
#include "contract/error.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/internal_client.h"

namespace dlog::supervisor {

/// The committed records from `first` on and before `end`, of the topic that has this id.
struct RecordRange {
    std::string topic;
    std::string topic_id;
    std::int32_t partition = 0;
    std::int64_t first = 0;
    std::int64_t end = 0;
};

/// Whole batches, one after the other. The first ones may begin before the range.
struct BatchPiece {
    std::vector<Buffer> batches;
    bool is_end = false;
};

/// Fetches from the partition's leader. Belongs to its core; `client` outlives it. `co_await
/// close()` before it is destroyed.
class RangeReader {
  public:
    RangeReader(InnerClient& client, RecordRange range);
    RangeReader(const RangeReader&) = delete;
    RangeReader& operator=(const RangeReader&) = delete;

    /// Returns what follows the last piece. One call at a time.
    [[nodiscard]] port::Task<contract::Result<BatchPiece>> next();
    [[nodiscard]] bool is_reading() const { return is_reading_; }
    /// The node stores the values encrypted, and forgets them when it is told to.
    [[nodiscard]] bool is_secret() const;
    [[nodiscard]] port::Task<void> close();

  private:
    [[nodiscard]] port::Task<client::Result<BatchPiece>> fetch();
    [[nodiscard]] contract::Error error_of(const client::Error& error) const;

    InnerClient& client_;
    const RecordRange range_;
    client::Fetcher fetcher_;
    port::Gate::Hold hold_;
    port::Notifier has_read_;
    bool is_reading_ = false;
    bool is_closing_ = false;  ///< The fetcher knows no position any more.
};

}  // namespace dlog::supervisor
