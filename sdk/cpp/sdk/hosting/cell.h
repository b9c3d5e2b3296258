/// One actor as a shard holds it in memory, and the rows of TYPE_state and TYPE_shards.
#pragma once

#include <cstdint>
#include <expected>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sdk/hosting/attempt.h"
#include "sdk/hosting/message.h"

namespace dlog::hosting {

/// A committed row of a table.
struct Row {
    std::int64_t version = -1;  ///< the record's offset
    std::string json;
    std::optional<std::string> error = {};  ///< the column `_error`
};
using Rows = std::map<std::string, Row>;

struct Cell {
    std::string key;
    std::int64_t version = -1;  ///< -1 without a row
    std::optional<std::string> state = {};

    // These are the members of actor_runtime.
    std::map<std::string, Timer> timers = {};
    std::list<Envelope> queue = {};
    std::int64_t attempts = 0;
    std::int64_t retry_at = 0;
    std::string error = {};
    bool running = false;
    std::int64_t restarts = 0;
    std::string restart = {};
    bool stopped = false;
    std::string supervisor = {};
    std::vector<std::string> children = {};
    std::vector<std::int64_t> failures = {};

    /// If this is set, the row is damaged, and must never be written.
    std::optional<std::string> unreadable = {};
    std::shared_ptr<Attempt> attempt = {};
    std::size_t queue_bytes = 0;
    std::int64_t completed = 0;
    std::int64_t probation_target = 0;
    std::int64_t used_at = 0;
    std::optional<std::int64_t> wake_at = {};
    bool is_ready = false;
    bool was_timer = false;
    /// The time of the failed attempts and their backoff, since a success or an empty queue.
    std::int64_t failing_ms = 0;

    /// Returns the time of the next work, if there is any.
    [[nodiscard]] std::optional<std::int64_t> due(std::int64_t now) const;
    /// Returns the record's value, which is null if there is nothing to keep.
    [[nodiscard]] NullableBytes row(const std::string& initial, std::int64_t now) const;
};

[[nodiscard]] Cell load_cell(std::string_view type, const std::string& key, const Row& row);

/// A row of TYPE_shards. Empty strings are NULL.
struct Progress {
    std::int64_t next_offset = 0;
    std::string host = {};
    std::string status = {};
    std::string error = {};
    std::int64_t starts = 0;
    std::int64_t restarts = 0;
    std::int64_t dead_letters = 0;
    std::int64_t active = 0;
    std::string mailbox_id = {};

    bool operator==(const Progress&) const = default;
};

[[nodiscard]] std::string encode_progress(const Progress& progress);
[[nodiscard]] std::expected<Progress, std::string> load_progress(const Row& row);

}  // namespace dlog::hosting
