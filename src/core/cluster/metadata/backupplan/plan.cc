#include "metadata/backupplan/plan.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/backoff.h"
#include "base/json.h"
#include "base/time_text.h"
#include "metadata/settings/backup_history.h"
#include "protocol/record_variant.h"
#include "protocol/writer.h"

namespace dlog::backupplan {

namespace {

constexpr RetryPolicy kBackupRetry{seconds(60), seconds(3600)};
/// An attempt further in the future than this was started with a wrong clock.
constexpr std::int64_t kClockSkewMsMax = 60'000;

bool has_ended(const History::Attempt& attempt) {
    return attempt.ended_ms >= 0;
}

std::string time_json(std::int64_t ms) {
    return ms < 0 ? "null" : json_string(utc_text(Timestamp{ms}));
}

std::string text_or_null(const std::string& text) {
    return text.empty() ? "null" : json_string(text);
}

std::string attempt_json(const History::Attempt& attempt) {
    const std::string_view outcome = !has_ended(attempt)         ? "running"
                                     : attempt.is_success        ? "succeeded"
                                     : attempt.backup_id.empty() ? "failed"
                                                                 : "incomplete";
    return json_object({{"started_at", time_json(attempt.started_ms)},
                        {"ended_at", time_json(attempt.ended_ms)},
                        {"node", std::to_string(attempt.node_id)},
                        {"outcome", json_string(outcome)},
                        {"backup", text_or_null(attempt.backup_id)},
                        {"error", text_or_null(attempt.error)}});
}

/// Returns the time since which a backup has been due, or at which one will be.
Timestamp due_time(const Settings& settings, const History& history) {
    if (history.attempts.empty()) return settings.configured_at;
    if (history.success_ms < 0) return Timestamp{history.since_ms};
    return settings.schedule.next_after(Timestamp{history.success_ms});
}

}  // namespace

void Outcome::add_error(std::string_view text) {
    error.append(error.empty() ? "" : "; ").append(text);
    if (error.size() > kErrorBytesMax) error.resize(kErrorBytesMax);
}

History read_history(const metadata::State& state) {
    auto record =
        protocol::read_record<std::variant<History>>(as_bytes(metadata::backup_history(state)));
    return record ? std::get<History>(*std::move(record)) : History();
}

std::string encode_history(History history) {
    protocol::Writer writer;
    const auto written = protocol::write_record(writer, std::variant<History>(std::move(history)));
    DLOG_ASSERT(written.has_value());
    return std::string(as_text(writer.take().view()));
}

bool is_running(const History& history) {
    return !history.attempts.empty() && !has_ended(history.attempts.front());
}

Timestamp next_run(const Settings& settings, const History& history, Timestamp now) {
    if (history.attempts.empty() || history.destination != settings.url) return now;
    const History::Attempt& last = history.attempts.front();
    if (last.started_ms > now.ms + kClockSkewMsMax) return now;
    const Timestamp scheduled = settings.schedule.next_after(Timestamp{last.started_ms});
    if (last.is_success || !has_ended(last)) return scheduled;
    const Duration pause = kBackupRetry.pause(history.retry_count - 1);
    return std::min(scheduled, Timestamp{last.ended_ms + pause.ms()});
}

void begin_attempt(History& history, const Settings& settings, NodeId node, Timestamp now) {
    DLOG_ASSERT(!is_running(history));
    if (history.destination != settings.url) {
        history.destination = settings.url;
        history.success_id.clear();
        history.retry_count = 0;
    }
    // A time from a clock that was ahead must not postpone the alert.
    history.since_ms = history.attempts.empty() ? now.ms : std::min(history.since_ms, now.ms);
    history.success_ms = std::min(history.success_ms, now.ms);
    history.attempts.insert(history.attempts.begin(),
                            {.node_id = node.value, .started_ms = now.ms});
    if (history.attempts.size() > kAttemptsMax) history.attempts.resize(kAttemptsMax);
}

void end_attempt(History& history, Outcome outcome, Timestamp now) {
    DLOG_ASSERT(is_running(history));
    DLOG_ASSERT(outcome.is_success || !outcome.error.empty());
    History::Attempt& attempt = history.attempts.front();
    attempt.ended_ms = std::max(now.ms, attempt.started_ms);
    attempt.is_success = outcome.is_success;
    attempt.backup_id = std::move(outcome.backup_id);
    attempt.error = std::move(outcome.error);
    if (!attempt.error.empty()) ++history.failure_count;
    history.retry_count = attempt.is_success ? 0 : history.retry_count + 1;
    if (!attempt.is_success) return;
    // The backup has the state of its start, so its age counts from there.
    history.success_ms = attempt.started_ms;
    history.success_id = attempt.backup_id;
}

Status status_of(const Settings& settings, const History& history, Timestamp now) {
    const Timestamp due = due_time(settings, history);
    Status status{.is_overdue = now.ms > due.ms + settings.overdue_after.ms()};
    const auto last = std::ranges::find_if(history.attempts, has_ended);
    if (last != history.attempts.end() && !last->error.empty()) {
        status.problem = "The last scheduled backup, on node " + std::to_string(last->node_id) +
                         (last->is_success ? ", succeeded, but " : ", failed: ") + last->error;
    }
    if (status.is_overdue) {
        if (status.problem.empty()) {
            status.problem = is_running(history)
                                 ? "It has started, but not finished."
                                 : "It has not started: the cluster needs a controller that has "
                                   "the same backup settings as this node.";
        }
        status.problem = "The backup of " + utc_text(due) + " is overdue. " + status.problem;
    }
    const bool has_next = !is_running(history);
    status.json = json_object(
        {{"destination", json_string(settings.url)},
         {"schedule", json_string(settings.schedule.text())},
         {"keep", std::to_string(settings.keep)},
         {"retention_ms", std::to_string(settings.retention.ms())},
         {"next_run",
          time_json(has_next ? std::max(now, next_run(settings, history, now)).ms : -1)},
         {"last_success", time_json(history.success_ms)},
         {"overdue", json_bool(status.is_overdue)},
         {"problem", text_or_null(status.problem)},
         {"attempts", json_array(history.attempts, attempt_json)}});
    return status;
}

Status status_of(const Settings& settings, const metadata::State& state, Timestamp now) {
    return status_of(settings, read_history(state), now);
}

}  // namespace dlog::backupplan
