#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/administration/handlers.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/transaction_admin.h"
#include "client/partition_text.h"
#include "port/clock.h"

namespace dlog::cli {

namespace {

using client::OpenTransaction;
using client::TransactionDescription;

// --- list

std::expected<client::TransactionFilter, std::string> filter_of(const Invocation& invocation) {
    client::TransactionFilter filter{.states = invocation.all("state")};
    for (const std::string& text : invocation.all("producer-id")) {
        DLOG_TRY_ASSIGN(const std::int64_t id, whole_number("producer-id", text, 0, INT64_MAX));
        filter.producer_ids.push_back(id);
    }
    if (invocation.is_given("open-for-ms")) {
        DLOG_TRY_ASSIGN(
            const std::int64_t span,
            whole_number("open-for-ms", invocation.option("open-for-ms"), 0, INT32_MAX));
        filter.open_for = milliseconds(span);
    }
    return filter;
}

port::Task<int> print_transactions(Session& session, client::TransactionFilter filter,
                                   bool is_json) {
    const auto transactions =
        co_await client::list_transactions(session.cluster, std::move(filter), session.deadline());
    if (!transactions) co_return tell(transactions.error());
    std::vector<std::vector<std::string>> rows;
    std::vector<std::string> values;
    for (const client::TransactionSummary& one : *transactions) {
        const std::string producer = std::to_string(one.producer_id);
        const std::string node = std::to_string(one.coordinator.value);
        rows.push_back({one.id, one.state, "producer " + producer, "coordinator " + node});
        values.push_back(json_object({{"id", json_string(one.id)},
                                      {"state", json_string(one.state)},
                                      {"producer_id", producer},
                                      {"coordinator", node}}));
    }
    static_cast<void>(write_out(is_json ? json_array(values) + '\n' : table_text(rows)));
    co_return kOk;
}

// --- describe

std::string seconds_text(std::int64_t ms) {
    return std::to_string(ms / 1000) + " s";
}

std::string transaction_details_text(const TransactionDescription& one, Timestamp now) {
    std::string text = one.id + "  state=" + one.state +
                       "  producer=" + std::to_string(one.producer_id) +
                       "  epoch=" + std::to_string(one.producer_epoch) +
                       "  timeout=" + seconds_text(one.timeout.ms());
    if (one.started_at.ms >= 0) {
        const std::int64_t open_ms = std::max<std::int64_t>(now.ms - one.started_at.ms, 0);
        text += "  begun=" + utc_text(one.started_at) + " (" + seconds_text(open_ms) + " ago)";
    }
    std::vector<std::vector<std::string>> rows;
    for (const auto& [topic, partitions] : one.partitions) {
        for (const std::int32_t partition : partitions) {
            rows.push_back({topic, "partition " + std::to_string(partition)});
        }
    }
    return printable(text) + '\n' + table_text(std::move(rows));
}

std::string describe_json(const TransactionDescription& one) {
    std::vector<std::string> partitions;
    for (const auto& [topic, numbers] : one.partitions) {
        for (const std::int32_t partition : numbers) {
            partitions.push_back(json_object(
                {{"topic", json_string(topic)}, {"partition", std::to_string(partition)}}));
        }
    }
    const bool is_open = one.started_at.ms >= 0;
    return json_object({{"id", json_string(one.id)},
                        {"state", json_string(one.state)},
                        {"producer_id", std::to_string(one.producer_id)},
                        {"producer_epoch", std::to_string(one.producer_epoch)},
                        {"timeout_ms", std::to_string(one.timeout.ms())},
                        {"begun", is_open ? json_string(utc_text(one.started_at)) : "null"},
                        {"partitions", json_array(partitions)}});
}

port::Task<int> describe_transactions(Session& session, std::vector<std::string> ids,
                                      bool is_json) {
    int exit_code = kOk;
    std::vector<std::string> values;
    for (const std::string& id : ids) {
        const auto found =
            co_await client::describe_transaction(session.cluster, id, session.deadline());
        if (!found) {
            exit_code = tell(id, found.error());
        } else if (is_json) {
            values.push_back(describe_json(*found));
        } else {
            static_cast<void>(
                write_out(transaction_details_text(*found, session.ports.clock.wall_now())));
        }
    }
    if (is_json) static_cast<void>(write_out(json_array(values) + '\n'));
    co_return exit_code;
}

// --- find-hanging

port::Task<int> find_hanging(Session& session, std::optional<std::string> topic, Duration quiet_for,
                             bool is_json) {
    const auto hanging = co_await client::hanging_transactions(session.cluster, std::move(topic),
                                                               quiet_for, session.deadline());
    if (!hanging) co_return tell(hanging.error());
    std::vector<std::vector<std::string>> rows = {
        {"topic", "partition", "start-offset", "producer", "epoch", "last-written"}};
    std::vector<std::string> values;
    for (const OpenTransaction& one : *hanging) {
        const std::string partition = std::to_string(one.partition);
        const std::string start = std::to_string(one.start.value);
        const std::string producer = std::to_string(one.producer_id);
        const std::string epoch = std::to_string(one.producer_epoch);
        const std::string time = utc_text(one.last_written_at);
        rows.push_back({one.topic, partition, start, producer, epoch, time});
        values.push_back(json_object({{"topic", json_string(one.topic)},
                                      {"partition", partition},
                                      {"start_offset", start},
                                      {"producer_id", producer},
                                      {"producer_epoch", epoch},
                                      {"last_written", json_string(time)}}));
    }
    const std::string text =
        hanging->empty() ? "no hanging transactions\n" : table_text(std::move(rows));
    static_cast<void>(write_out(is_json ? json_array(values) + '\n' : text));
    co_return kOk;
}

// --- abort

/// Identifies a transaction by transactional id, or by partition and start offset if it is hanging.
struct AbortPlan {
    std::string id;
    std::string topic;
    std::int32_t partition = 0;
    std::int64_t start_offset = 0;
};

std::expected<AbortPlan, std::string> plan_abort(const Invocation& invocation) {
    AbortPlan plan;
    const bool has_place = invocation.is_given("topic") || invocation.is_given("partition") ||
                           invocation.is_given("start-offset");
    if (!invocation.arguments.empty()) plan.id = invocation.arguments.front();
    if (plan.id.empty() != has_place) {
        return unexpected(
            "give either a transactional id, or --topic, --partition and --start-offset from `dlog "
            "txn find-hanging`");
    }
    if (!has_place) return plan;
    plan.topic = invocation.option("topic");
    if (plan.topic.empty()) return unexpected("--topic is missing");
    DLOG_TRY_ASSIGN(const std::int64_t partition,
                    whole_number("partition", invocation.option("partition"), 0, INT32_MAX));
    plan.partition = static_cast<std::int32_t>(partition);
    DLOG_TRY_ASSIGN(plan.start_offset,
                    whole_number("start-offset", invocation.option("start-offset"), 0, INT64_MAX));
    return plan;
}

port::Task<int> abort_at_place(Session& session, const AbortPlan* plan) {
    const std::string place = client::partition_text(printable(plan->topic), plan->partition);
    const auto open =
        co_await client::open_transactions(session.cluster, plan->topic, session.deadline());
    if (!open) co_return tell(open.error());
    const auto found = std::ranges::find_if(*open, [&](const OpenTransaction& one) {
        return one.partition == plan->partition && one.start.value == plan->start_offset;
    });
    if (found == open->end()) {
        co_return tell(kFailed, place + ": no open transaction begins at offset " +
                                    std::to_string(plan->start_offset) +
                                    "; `dlog txn find-hanging` lists hanging transactions");
    }
    const auto aborted =
        co_await client::abort_transaction(session.cluster, *found, session.deadline());
    if (!aborted) co_return tell(aborted.error());
    static_cast<void>(write_out(place + ": aborted the transaction that began at offset " +
                                std::to_string(plan->start_offset) + '\n'));
    co_return kOk;
}

port::Task<int> abort(Session& session, AbortPlan plan) {
    if (plan.id.empty()) co_return co_await abort_at_place(session, &plan);
    const auto done =
        co_await client::terminate_transaction(session.cluster, plan.id, session.deadline());
    if (!done) co_return tell(plan.id, done.error());
    static_cast<void>(write_out(printable(plan.id) + " has no open transaction any more\n"));
    co_return kOk;
}

}  // namespace

int txn_list(const Invocation& invocation) {
    auto filter = filter_of(invocation);
    if (!filter) return tell(kUsage, filter.error());
    return run_session(invocation, [&](Session& session) {
        return print_transactions(session, *std::move(filter), invocation.is_on("json"));
    });
}

int txn_describe(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return describe_transactions(session, invocation.arguments, invocation.is_on("json"));
    });
}

int txn_find_hanging(const Invocation& invocation) {
    const auto quiet_ms =
        whole_number("quiet-for-ms", invocation.option("quiet-for-ms"), 0, INT32_MAX);
    if (!quiet_ms) return tell(kUsage, quiet_ms.error());
    std::optional<std::string> topic;
    if (!invocation.arguments.empty()) topic = invocation.arguments.front();
    return run_session(invocation, [&](Session& session) {
        return find_hanging(session, topic, milliseconds(*quiet_ms), invocation.is_on("json"));
    });
}

int txn_abort(const Invocation& invocation) {
    auto plan = plan_abort(invocation);
    if (!plan) return tell(kUsage, plan.error());
    return run_session(invocation,
                       [&](Session& session) { return abort(session, *std::move(plan)); });
}

}  // namespace dlog::cli
