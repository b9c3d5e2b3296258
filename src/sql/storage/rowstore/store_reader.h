/// The caller of a row store, and how it waits and reads the log on the row store's behalf.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>

#include "contract/log.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// A statement, or the background thread that keeps row stores up to date.
struct StoreReader {
    duckdb::ClientContext& context;
    contract::Log& log;
    /// The log outside the statement's transaction. Its ranges are not those of a snapshot.
    contract::Log& shared_log;
    contract::TopicPtr topic;
    /// The cancellation flag. Long operations throw soon after it is set.
    const std::atomic<bool>& is_unwanted;

    void stop_if_unwanted() const;
    /// Acquires the lock, or throws when the caller is cancelled.
    void wait_for(std::unique_lock<std::timed_mutex>& lock) const;
    /// The records have their headers if the topic's compaction strategy needs them.
    [[nodiscard]] std::unique_ptr<contract::Cursor> read(std::int32_t partition,
                                                         contract::OffsetRange range) const;
};

}  // namespace dlog::duck
