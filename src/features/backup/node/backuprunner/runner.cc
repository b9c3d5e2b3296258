#include "backup/node/backuprunner/runner.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "control/controller.h"
#include "metadata/backupplan/plan.h"
#include "metadata/settings/backup_history.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "port/close_after.h"

namespace dlog::backuprunner {

using backupplan::History;
using backupplan::Outcome;
using port::Task;

namespace {

/// The schedule is polled, because the wall clock may jump.
constexpr Duration kPollInterval = milliseconds(500);
constexpr Duration kExitTimeout = seconds(10);
constexpr Duration kOverdueLogInterval = seconds(3'600);

std::string stored_history(const node::Core& core) {
    return std::string(metadata::backup_history(core.view->state()));
}

/// Returns false if the change was rejected, or its outcome is unknown.
Task<bool> store_history(node::Core* core, std::string before, std::string after) {
    const metadata::Rejection reply = co_await core->shared.controller->change(
        metadata::StoreBackupHistory{.before = std::move(before), .after = std::move(after)});
    co_return reply.code == protocol::ErrorCode::kNone;
}

void apply_report(std::string_view line, Outcome& outcome, LogSink& log) {
    const std::string_view kind = line.substr(0, line.find(' '));
    const std::string_view text = line.substr(std::min(kind.size() + 1, line.size()));
    if (kind == "note") log.info("a note from the scheduled backup", {{"detail", text}});
    if (kind == "backup") outcome.backup_id = text;
    if (kind == "complete") outcome.is_success = true;
    if (kind == "error") outcome.add_error(text);
}

/// Returns true when the process closes the stream, and false if it must be killed. `running` is
/// the stored history with this attempt.
Task<bool> read_reports(node::Core* core, port::Connection* stream, std::string running,
                        Outcome* outcome) {
    const port::CloseAtStop at_stop(core->stopping, *stream);
    std::array<std::uint8_t, 4'096> chunk{};
    std::string line;
    while (!core->stopping.is_raised() && stored_history(*core) == running) {
        const port::CloseAfter timeout(core->ports.clock, *stream, core->config.backups->timeout);
        const auto count = co_await stream->read(chunk);
        if (!count) {
            outcome->add_error("its process made no progress within backup.timeout.ms");
            break;
        }
        if (*count == 0) co_return true;
        for (const char c : as_text(ByteView(chunk).first(*count))) {
            if (c == '\n') {
                apply_report(std::exchange(line, {}), *outcome, core->ports.log);
            } else if (line.size() < backupplan::kErrorBytesMax) {
                line += c;
            }
        }
    }
    co_return false;
}

Task<void> kill_process(node::Core* core, std::unique_ptr<port::Process> process) {
    const port::Gate::Hold hold = core->work.enter();
    process->kill();
    (void)co_await process->ended(kExitTimeout);
}

Task<Outcome> run_process(node::Core* core, port::StartResult started, std::string running) {
    Outcome outcome;
    if (!started) co_return Outcome{.error = started.error()};
    std::string reason = "killed";
    if (co_await read_reports(core, started->streams.at(0).get(), std::move(running), &outcome)) {
        reason = co_await started->process->ended(kExitTimeout);
    } else {
        // A process that is blocked in a file system may not exit, and must not delay later runs.
        core->ports.spawn.spawn(kill_process(core, std::move(started->process)));
    }
    if (outcome.error.empty() && (!outcome.is_success || reason != "exit status 0"))
        outcome.add_error("its process ended unexpectedly: " + reason);
    co_return outcome;
}

/// Retries until the outcome is stored, another node has ended the attempt, or the core stops.
Task<void> record_outcome(node::Core* core, History history, std::string running, Outcome outcome) {
    if (core->stopping.is_raised() || stored_history(*core) != running) co_return;
    if (outcome.error.empty()) {
        core->ports.log.info("a scheduled backup has succeeded", {{"backup", outcome.backup_id}});
    } else {
        core->ports.log.warn("a scheduled backup had an error",
                             {{"complete", outcome.is_success}, {"error", outcome.error}});
    }
    backupplan::end_attempt(history, std::move(outcome), core->shard.wall_now());
    const std::string ended = backupplan::encode_history(std::move(history));
    while (stored_history(*core) == running) {
        if (co_await store_history(core, running, ended)) break;
        if (!co_await core->stopping.pause_for(core->ports.clock, kPollInterval)) break;
    }
}

Task<void> run_if_due(node::Core* core, const Launcher* launcher) {
    const backupplan::Settings& settings = *core->config.backups;
    const Timestamp now = core->shard.wall_now();
    const std::string before = stored_history(*core);
    History history = backupplan::read_history(core->view->state());
    // This node is not running the attempt, so it belongs to an earlier controller or process.
    if (backupplan::is_running(history)) {
        backupplan::end_attempt(
            history, {.error = "it was interrupted by a restart or a change of the controller"},
            now);
        (void)co_await store_history(core, before, backupplan::encode_history(std::move(history)));
        co_return;
    }
    if (now < backupplan::next_run(settings, history, now)) co_return;
    backupplan::begin_attempt(history, settings, core->config.node_id, now);
    const std::string running = backupplan::encode_history(history);
    const bool is_stored = co_await store_history(core, before, running);
    if (!is_stored || core->stopping.is_raised()) co_return;
    Outcome outcome = co_await run_process(core, (*launcher)(history.success_id), running);
    co_await record_outcome(core, std::move(history), running, std::move(outcome));
}

Task<void> run_schedule(node::Core* core, Launcher launcher) {
    const port::Gate::Hold hold = core->work.enter();
    while (co_await core->stopping.pause_for(core->ports.clock, kPollInterval)) {
        if (core->shared.controller->leader() != core->config.node_id) continue;
        co_await run_if_due(core, &launcher);
    }
}

backupplan::Status current_status(const node::Core& core) {
    return backupplan::status_of(*core.config.backups, core.view->state(), core.shard.wall_now());
}

Task<void> log_overdue(node::Core* core) {
    const port::Gate::Hold hold = core->work.enter();
    port::Clock& clock = core->ports.clock;
    Instant quiet_until;
    while (co_await core->stopping.pause_for(clock, kPollInterval)) {
        const backupplan::Status status = current_status(*core);
        if (!status.is_overdue) quiet_until = {};
        if (!status.is_overdue || clock.now() < quiet_until) continue;
        core->ports.log.error("a scheduled backup is overdue", {{"detail", status.problem}});
        quiet_until = clock.now() + kOverdueLogInterval;
    }
}

}  // namespace

void start(node::Core& home, Launcher launcher) {
    DLOG_ASSERT(home.id() == node::kControllerCore && home.config.backups != nullptr);
    home.ports.spawn.spawn(run_schedule(&home, std::move(launcher)));
    home.ports.spawn.spawn(log_overdue(&home));
}

std::string metrics_text(const node::Core& core) {
    if (core.config.backups == nullptr || core.view == nullptr) return {};
    const History history = backupplan::read_history(core.view->state());
    node::MetricSums sums;
    sums.gauge("dlog_backup_overdue",
               "1 if a scheduled backup has been due for longer than backup.overdue.ms.",
               current_status(core).is_overdue ? 1 : 0);
    sums.gauge("dlog_backup_last_success_timestamp_seconds",
               "The start of the cluster's last complete scheduled backup, or 0.",
               static_cast<std::uint64_t>(std::max<std::int64_t>(history.success_ms, 0) / 1'000));
    sums.counter("dlog_backup_failures_total",
                 "Scheduled backups of the whole cluster that had an error, also in pruning.",
                 static_cast<std::uint64_t>(history.failure_count));
    return sums.text();
}

}  // namespace dlog::backuprunner
