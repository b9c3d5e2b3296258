/// When a scheduled backup starts, is retried and is overdue.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"
#include "metadata/backupplan/messages/backup_history.h"
#include "metadata/backupplan/schedule.h"

namespace dlog::metadata {
class State;
}

namespace dlog::backupplan {

/// The first argument of `dlog` as a node's backup process. The others are the relay's address, the
/// data directory, `backup.url`, `backup.keep`, `backup.retention.ms` and the previous backup's id.
inline constexpr std::string_view kScheduledBackupArgument = "--scheduled-backup";

/// The broker resource of DescribeConfigs with the settings `status` and `problem` (`Status`). Both
/// are absent on a node without `backup.url`.
inline constexpr std::string_view kStatusResource = "dlog:backups";

inline constexpr std::size_t kAttemptsMax = 10;
inline constexpr std::size_t kErrorBytesMax = 1'000;

/// A node's `backup.*` settings.
struct Settings {
    std::string url;  ///< `objects::check_location` has accepted it, so it contains no secret.
    Schedule schedule;
    std::int64_t keep = 1;
    Duration retention = {};
    Duration timeout = {};
    Duration overdue_after = {};
    /// The node's start time, at which the first backup is due if the history is empty.
    Timestamp configured_at = {};
};

/// The result of an attempt. A success has an error if a step after the backup has failed.
struct Outcome {
    bool is_success = false;
    std::string backup_id = {};
    std::string error = {};

    /// Appends to `error`, up to `kErrorBytesMax`.
    void add_error(std::string_view text);
};

/// Returns an empty history if no attempt has started yet.
[[nodiscard]] History read_history(const metadata::State& state);
[[nodiscard]] std::string encode_history(History history);

[[nodiscard]] bool is_running(const History& history);
/// Returns the start of the next attempt, which may be in the past. Missed times therefore cause
/// one attempt. A failure is retried after a minute, and then with exponential backoff up to an
/// hour, but no later than the next scheduled time.
[[nodiscard]] Timestamp next_run(const Settings& settings, const History& history, Timestamp now);
/// No attempt may be running.
void begin_attempt(History& history, const Settings& settings, NodeId node, Timestamp now);
/// An attempt must be running.
void end_attempt(History& history, Outcome outcome, Timestamp now);

struct Status {
    /// True if a backup has been due for longer than `Settings::overdue_after`.
    bool is_overdue = false;
    /// Describes an overdue backup, or else the last error. Empty if there is neither. It may name
    /// topics, so only administrators may see it.
    std::string problem = {};
    /// The output of `dlog backup status --json`.
    std::string json = {};
};

[[nodiscard]] Status status_of(const Settings& settings, const History& history, Timestamp now);
[[nodiscard]] Status status_of(const Settings& settings, const metadata::State& state,
                               Timestamp now);

}  // namespace dlog::backupplan
