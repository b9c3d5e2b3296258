/// Reads an offset range of a partition for the SQL engine.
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

/// The committed records in [first, end) of the topic with this id, except the excluded ones.
struct RecordRange {
    std::string topic;
    TopicId topic_id;
    std::int32_t partition = 0;
    std::int64_t first = 0;
    std::int64_t end = 0;
    std::vector<client::CutFilter::Excluded> excluded = {};
    bool must_be_complete = false;  ///< See `contract::Scan`.
};

/// Consecutive complete batches. The first ones may start before the range.
struct BatchPiece {
    std::vector<Buffer> batches;
    bool is_end = false;
};

/// Fetches from the partition leader. Belongs to its core. `client` must outlive it. Call `co_await
/// close()` before destroying it.
class RangeReader {
  public:
    RangeReader(InternalClient& client, RecordRange range);
    RangeReader(const RangeReader&) = delete;
    RangeReader& operator=(const RangeReader&) = delete;

    /// Returns the next batches. Calls must not overlap.
    [[nodiscard]] port::Task<contract::Result<BatchPiece>> next();
    [[nodiscard]] bool is_reading() const { return is_reading_; }
    /// Returns whether the topic's values are stored encrypted and can be erased on request.
    [[nodiscard]] bool is_secret() const;
    [[nodiscard]] port::Task<void> close();

  private:
    [[nodiscard]] port::Task<client::Result<BatchPiece>> fetch();
    [[nodiscard]] contract::Error error_of(const client::Error& error) const;

    InternalClient& client_;
    const RecordRange range_;
    const std::string address_;  ///< See `topic_address`.
    client::Fetcher fetcher_;
    port::Gate::Hold hold_;
    port::Notifier has_read_;
    bool is_reading_ = false;
    bool has_lost_records_ = false;
    bool is_closing_ = false;  ///< The fetcher no longer has a position.
};

}  // namespace dlog::supervisor
