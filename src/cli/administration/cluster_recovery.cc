#include "cli/administration/cluster_recovery.h"

#include <algorithm>
#include <cstdio>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/prompt.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/group_settings.h"
#include "client/admin/groups.h"
#include "client/partition_text.h"
#include "port/clock.h"
#include "protocol/messages/rescue_partitions.h"

namespace dlog::cli {

namespace {

using port::Task;
using protocol::ErrorCode;
using protocol::RescuePartitionsRequest;
using Line = protocol::RescuePartitionsResponse::RescuedPartition;
using Lines = std::vector<Line>;

/// A controller election that can succeed finishes well within this time.
constexpr Duration kControllerPatience = seconds(3);
/// Limits the time to read group offsets, during which the partitions stay leaderless.
constexpr Duration kGroupsPatience = seconds(10);

constexpr std::string_view kWithoutController =
    "\n  if possible, restart the other nodes: then no data is lost\n  otherwise, stop a surviving "
    "node and run on it: dlog cluster recover --data-dir DIR";

bool is_fine(const Line& line) {
    return line.error_code == ErrorCode::kNone;
}

std::string place_of(const Line& line) {
    return client::partition_text(printable(line.topic), line.partition_index);
}

/// On failure, prints the error and returns the exit code.
Task<std::expected<Lines, int>> request_recovery(Session* session,
                                                 RescuePartitionsRequest request) {
    const Instant patience =
        session->ports.clock.now() + std::min(session->timeout, kControllerPatience);
    while (true) {
        auto answer = co_await session->cluster.call_any(request, session->deadline());
        if (!answer) co_return unexpected(tell(answer.error()));
        protocol::RescuePartitionsResponse& response = answer->message;
        if (response.error_code == ErrorCode::kNone) co_return std::move(response.partitions);
        if (response.error_code != ErrorCode::kNotController) {
            co_return unexpected(tell(
                client::broker_error(response.error_code, response.error_message.value_or(""))));
        }
        if (!co_await session->cluster.wait(kRemoteRetryPause, patience)) {
            co_return unexpected(
                tell(kFailed, "the cluster has no controller" + std::string(kWithoutController)));
        }
    }
}

/// Recovers the partitions in `plan` and appends the results to `outcomes`. The controller rejects
/// a partition that would lose more records than the plan showed.
Task<std::expected<void, int>> carry_out(Session* session, Lines plan, Lines* outcomes) {
    RescuePartitionsRequest request;
    request.partitions.emplace();
    for (Line& line : plan) {
        if (is_fine(line)) {
            request.partitions->push_back({.topic = line.topic,
                                           .partition_index = line.partition_index,
                                           .end_least = line.end});
        } else {
            outcomes->push_back(std::move(line));
        }
    }
    if (request.partitions->empty()) co_return {};
    DLOG_CO_TRY_ASSIGN(Lines lines, co_await request_recovery(session, std::move(request)));
    std::ranges::move(lines, std::back_inserter(*outcomes));
    co_return {};
}

// The functions below reset consumer group offsets after a recovery.

/// A committed group offset that is beyond the end of a recovered partition.
struct Overrun {
    std::string group;
    client::CommittedOffset committed;
    std::int64_t end = 0;
    bool is_moved = false;

    [[nodiscard]] std::int64_t lost() const { return committed.offset.value - end; }
};
using GroupOffsets = std::map<std::string, std::vector<client::CommittedOffset>>;

Instant groups_deadline(const Session& session) {
    return session.ports.clock.now() + std::min(session.timeout, kGroupsPatience);
}

Task<client::Result<GroupOffsets>> read_groups_once(Session* session, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const auto groups,
                       co_await client::list_groups(session->cluster, {}, deadline));
    GroupOffsets all;
    for (const client::GroupSummary& group : groups) {
        DLOG_CO_TRY_ASSIGN(
            auto offsets, co_await client::committed_offsets(session->cluster, group.id, deadline));
        all.emplace(group.id, std::move(offsets));
    }
    co_return all;
}

/// Retries, because metadata briefly still lists a lost node and coordinators may still be loading.
Task<client::Result<GroupOffsets>> read_groups(Session* session) {
    const Instant deadline = groups_deadline(*session);
    while (true) {
        auto groups = co_await read_groups_once(session, deadline);
        if (groups || !groups.error().is_retriable()) co_return groups;
        if (!co_await session->cluster.wait(kRemoteRetryPause, deadline)) co_return groups;
    }
}

/// Resets group offsets to the recovered log ends. Otherwise a consumer that does not check leader
/// epochs would skip as many new records as were lost. The coordinator rejects the reset for a
/// group that has members.
Task<std::vector<Overrun>> move_groups_back(Session* session, GroupOffsets groups,
                                            const Lines* outcomes) {
    std::map<std::pair<std::string, std::int32_t>, std::int64_t> ends;
    for (const Line& line : *outcomes) {
        if (is_fine(line)) ends[{line.topic, line.partition_index}] = line.end;
    }
    std::vector<Overrun> overruns;
    const Instant deadline = groups_deadline(*session);
    for (const auto& [group, offsets] : groups) {
        const std::size_t first = overruns.size();
        std::vector<client::CommittedOffset> moved;
        for (const client::CommittedOffset& committed : offsets) {
            const auto end = ends.find({committed.topic, committed.partition});
            if (end == ends.end() || committed.offset.value <= end->second) continue;
            overruns.push_back({.group = group, .committed = committed, .end = end->second});
            moved.push_back(committed);
            moved.back().offset = Offset(end->second);
        }
        if (moved.empty()) continue;
        const auto done =
            co_await client::set_group_offsets(session->cluster, group, std::move(moved), deadline);
        for (std::size_t i = first; i < overruns.size(); ++i) {
            overruns[i].is_moved = done.has_value();
        }
    }
    co_return overruns;
}

// The functions below format the command's output.

std::string id_text(std::int32_t number) {
    return std::to_string(number);
}

std::string table_of(const Lines& lines) {
    std::vector<std::vector<std::string>> rows{
        {"topic", "partition", "replicas", "unreachable", "new leader", "may lose"}};
    CoordinatorRows left_out;
    for (const Line& line : lines) {
        if (!is_fine(line) || left_out.take(line.topic)) continue;
        rows.push_back({line.topic, std::to_string(line.partition_index),
                        joined(line.replicas, ",", id_text),
                        line.silent.empty() ? "-" : joined(line.silent, ",", id_text),
                        "node " + std::to_string(line.survivor),
                        line.may_lose ? "records from offset " + std::to_string(line.end) + " on"
                                      : "nothing that was acknowledged"});
    }
    return (rows.size() == 1 ? "" : table_text(std::move(rows))) + left_out.text();
}

/// Returns warnings about consequences that the table does not show.
std::string recovery_warnings(const Lines& lines) {
    std::string text;
    bool loses_offsets = false;
    bool loses_transactions = false;
    for (const Line& line : lines) {
        if (!is_fine(line) || !line.may_lose) continue;
        loses_offsets = loses_offsets || line.topic == kOffsetsTopicName;
        loses_transactions = loses_transactions || line.topic == kTransactionsTopicName;
        if (line.topic == kTiersTopicName) {
            text += place_of(line) +
                    " lists remote segments: if records are lost, tiered topics may have to be "
                    "restored with `dlog tier recover`.\n";
        }
        if (line.is_verified) {
            text += place_of(line) +
                    " is verified: if records are lost, their receipts prove that the log was "
                    "changed, and auditors and witnesses will report it.\n";
        }
        if (line.open_transaction >= 0) {
            text += place_of(line) + " has an open transaction from offset " +
                    std::to_string(line.open_transaction) +
                    ". If its end marker is lost, `dlog txn find-hanging " + printable(line.topic) +
                    "` shows it.\n";
        }
    }
    if (loses_offsets) text += "Groups may lose their last commits and reprocess records.\n";
    if (loses_transactions) {
        text += "Recent transactions may be committed in only some of their partitions.\n";
    }
    return text;
}

std::string rejections_of(const Lines& lines) {
    std::string text;
    for (const Line& line : lines) {
        if (is_fine(line)) continue;
        const bool has_quorum = line.error_code == ErrorCode::kElectionNotNeeded;
        text += place_of(line) + (has_quorum ? " has a quorum again and is unchanged."
                                             : " cannot be recovered. " +
                                                   printable(line.error_message.value_or("")));
        text += '\n';
    }
    return text;
}

std::string recovery_plan_text(const Lines& lines) {
    if (lines.empty()) return "no partition needs recovery\n";
    return plural(lines.size(), "partition") + " without a quorum:\n" + table_of(lines) +
           recovery_warnings(lines) + rejections_of(lines);
}

std::string outcome_text(const Lines& lines, const std::vector<Overrun>& overruns) {
    const auto rescued = static_cast<std::size_t>(std::ranges::count_if(lines, is_fine));
    std::string text = "recovered " + plural(rescued, "partition") + '\n' + rejections_of(lines);
    for (const Overrun& one : overruns) {
        text += client::partition_text(printable(one.committed.topic), one.committed.partition) +
                " has lost at least " + plural(static_cast<std::size_t>(one.lost()), "record") +
                ": the group " + printable(one.group) + " had read up to offset " +
                std::to_string(one.committed.offset.value) +
                (one.is_moved ? ". It resumes at offset " + std::to_string(one.end) + ".\n"
                              : ". Its offset was not changed; use `dlog group reset`.\n");
    }
    if (rescued == 0) return text;
    return text +
           "Returning nodes copy the recovered partitions again. They log the number of lost "
           "records and keep them in lost/ in their data directories.\nRun `dlog cluster remove "
           "NODE` now for each node that will not return: until then, new topics may be placed on "
           "it and have no leader.\n";
}

std::string line_json(const Line& line) {
    const auto or_null = [](std::int64_t number) {
        return number < 0 ? std::string("null") : std::to_string(number);
    };
    return json_object(
        {{"topic", json_string(line.topic)},
         {"partition", std::to_string(line.partition_index)},
         {"replicas", json_array(line.replicas, id_text)},
         {"silent", json_array(line.silent, id_text)},
         {"survivor", or_null(line.survivor)},
         {"end", or_null(line.end)},
         {"may_lose", json_bool(line.may_lose)},
         {"verified", json_bool(line.is_verified)},
         {"open_transaction", or_null(line.open_transaction)},
         {"error", is_fine(line) ? "null" : json_string(line.error_message.value_or(""))}});
}

std::string overrun_json(const Overrun& one) {
    return json_object({{"group", json_string(one.group)},
                        {"topic", json_string(one.committed.topic)},
                        {"partition", std::to_string(one.committed.partition)},
                        {"committed", std::to_string(one.committed.offset.value)},
                        {"lost", std::to_string(one.lost())},
                        {"moved", json_bool(one.is_moved)}});
}

std::string result_json(bool is_done, const Lines& lines, const std::vector<Overrun>& overruns) {
    return json_object({{"done", json_bool(is_done)},
                        {"partitions", json_array(lines, line_json)},
                        {"groups", json_array(overruns, overrun_json)}}) +
           '\n';
}

// The functions below run `dlog cluster recover`.

Task<int> recover_planned(Session* session, Lines plan, bool is_json) {
    // Recover __consumer_offsets first, so that group offsets can be read before any consumer can
    // commit an offset in the other recovered logs.
    Lines offsets;
    Lines others;
    for (Line& line : plan) {
        Lines& turn = line.topic == kOffsetsTopicName ? offsets : others;
        turn.push_back(std::move(line));
    }
    Lines outcomes;
    auto done = co_await carry_out(session, std::move(offsets), &outcomes);
    GroupOffsets groups;
    if (done && std::ranges::any_of(others, &Line::may_lose)) {
        if (auto read = co_await read_groups(session)) {
            groups = *std::move(read);
        } else {
            (void)tell(kFailed, "cannot check consumer group offsets: " + read.error().text() +
                                    "\n  check them with `dlog group describe`");
        }
    }
    if (done) done = co_await carry_out(session, std::move(others), &outcomes);
    const auto overruns = co_await move_groups_back(session, std::move(groups), &outcomes);
    (void)write_out(is_json ? result_json(done.has_value(), outcomes, overruns)
                            : outcome_text(outcomes, overruns));
    if (!done) co_return done.error();
    const bool is_any_left = std::ranges::any_of(outcomes, [](const Line& line) {
        return !is_fine(line) && line.error_code != ErrorCode::kElectionNotNeeded;
    });
    co_return is_any_left ? tell(kFailed, "some partitions are still without a quorum") : kOk;
}

Task<int> rescue_partitions(Session* session, std::vector<std::string> topics, RecoveryMode mode) {
    RescuePartitionsRequest request;
    request.is_dry_run = true;
    request.partitions.reset();
    auto plan = co_await request_recovery(session, std::move(request));
    if (!plan) co_return plan.error();
    if (!topics.empty()) {
        const auto known = co_await session->cluster.all_topics(session->deadline());
        if (!known) co_return tell(known.error());
        for (const std::string& name : topics) {
            if (std::ranges::any_of(*known, [&](const auto& one) { return one->name == name; })) {
                continue;
            }
            co_return tell(
                client::broker_error(ErrorCode::kUnknownTopicOrPartition, "topic " + name));
        }
        std::erase_if(*plan, [&](const Line& line) {
            return std::ranges::find(topics, line.topic) == topics.end();
        });
    }
    const bool is_possible = std::ranges::any_of(*plan, is_fine);
    if (mode.is_dry_run || !is_possible) {
        (void)write_out(mode.is_json ? result_json(false, *plan, {}) : recovery_plan_text(*plan));
        if (mode.is_dry_run || plan->empty()) co_return kOk;
        co_return tell(kFailed, "no partition can be recovered");
    }
    if (!mode.is_json) (void)write_out(recovery_plan_text(*plan));
    if (mode.is_json && mode.asks) std::fputs(recovery_plan_text(*plan).c_str(), stderr);
    if (mode.asks) {
        const auto agreed = confirm("No data is lost if the nodes restart instead. Recover?");
        if (!agreed) co_return tell(kFailed, agreed.error());
    }
    co_return co_await recover_planned(session, *std::move(plan), mode.is_json);
}

}  // namespace

bool CoordinatorRows::take(std::string_view topic) {
    const bool is_taken = topic == kOffsetsTopicName || topic == kTransactionsTopicName;
    if (is_taken) ++count_;
    return is_taken;
}

std::string CoordinatorRows::text() const {
    if (count_ == 0) return "";
    return "  " + plural(count_, "partition") +
           " of group and transaction state: use --json for details\n";
}

int cluster_recover(const Invocation& invocation) {
    const RecoveryMode mode{.is_dry_run = invocation.is_on("dry-run"),
                            .asks = !invocation.is_on("yes"),
                            .is_json = invocation.is_on("json")};
    if (invocation.is_given("data-dir")) return rescue_dir(invocation, mode);
    const int exit_code = run_session(invocation, [&](Session& session) {
        return rescue_partitions(&session, invocation.arguments, mode);
    });
    if (exit_code != kUnreachable) return exit_code;
    // Without a controller, a node neither responds nor finishes starting, so it appears
    // unreachable.
    return tell(exit_code, "the cluster may have no controller" + std::string(kWithoutController));
}

}  // namespace dlog::cli
