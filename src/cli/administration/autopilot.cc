#include <string>
#include <utility>
#include <vector>

#include "autopilot/planner/decision.h"
#include "base/decimal.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/administration/handlers.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/admin.h"
#include "metadata/alter_configs.h"
#include "port/clock.h"
#include "protocol/messages/describe_configs.h"
#include "sasl/json.h"

namespace dlog::cli {

namespace {

constexpr Duration kControllerRetryPause = milliseconds(200);

port::Task<client::Result<planner::StatusEntries>> read_autopilot(Session& session,
                                                                  std::int64_t decision_count) {
    const Instant deadline = session.deadline();
    for (;; co_await port::sleep_for(session.ports.clock, kControllerRetryPause)) {
        protocol::DescribeConfigsRequest request;
        request.resources.push_back(
            {.resource_type = std::to_underlying(metadata::ConfigResource::kAutopilot),
             .resource_name = std::to_string(decision_count),
             .configuration_keys = std::nullopt});
        DLOG_CO_TRY_ASSIGN(const auto response,
                           co_await session.cluster.call_any(std::move(request), deadline));
        planner::StatusEntries entries;
        client::Result<void> outcome;
        for (const auto& result : response->results) {
            // The count is valid, so the broker does not know the resource type.
            if (result.error_code == protocol::ErrorCode::kInvalidRequest) {
                co_return unexpected(client::broker_error(protocol::ErrorCode::kUnsupportedVersion,
                                                          "this broker has no autopilot"));
            }
            if (result.error_code != protocol::ErrorCode::kNone)
                outcome = unexpected(
                    client::broker_error(result.error_code, result.error_message.value_or("")));
            for (const auto& entry : result.configs)
                entries.emplace_back(entry.name, entry.value.value_or("null"));
        }
        if (outcome) co_return entries;
        if (!outcome.error().is_retriable() ||
            session.ports.clock.now() + kControllerRetryPause * 2 >= deadline)
            co_return unexpected(outcome.error());
    }
}

std::string status_field_text(const sasl::Json& object, std::string_view name) {
    const auto number = object.number(name);
    return number ? decimal(*number, 0) : printable(object.text(name).value_or(""));
}

std::string autopilot_nodes_text(const sasl::Json& status) {
    std::vector<std::vector<std::string>> rows{{"node", "state", "traffic", "disk", "replicas"}};
    for (const sasl::Json& node : status.objects(planner::kNodesSection)) {
        rows.push_back({status_field_text(node, "node"), status_field_text(node, "state"),
                        planner::rate_text(node.number("traffic_bytes_per_second").value_or(0)),
                        planner::percent_text(node.number("disk_used").value_or(0)),
                        status_field_text(node, "replicas")});
    }
    std::string text = rows.size() > 1 ? table_text(std::move(rows)) : "";
    for (const sasl::Json& limit : status.objects(planner::kLimitsSection)) {
        text += status_field_text(limit, "client") + " is limited to " +
                planner::percent_text(limit.number("share").value_or(0)) + " of core " +
                status_field_text(limit, "core") + " on node " + status_field_text(limit, "node") +
                '\n';
    }
    return text;
}

std::string decisions_text(const std::vector<sasl::Json>& decisions, bool has_times) {
    std::string text;
    for (const sasl::Json& one : decisions) {
        text += "  " + (has_times ? status_field_text(one, "time") + "  " : "") +
                status_field_text(one, "state") + "  " + status_field_text(one, "subject") + ": " +
                status_field_text(one, "change") + "\n      " + status_field_text(one, "reason") +
                '\n';
    }
    return text;
}

std::string autopilot_text(const sasl::Json& status) {
    const std::string mode = status_field_text(status, "autopilot.mode");
    std::string text = "autopilot  mode=" + mode +
                       "  controller=" + status_field_text(status, "autopilot.controller") +
                       "  moves in progress=" + status_field_text(status, "autopilot.moves") + '\n';
    if (!status.is_null("autopilot.paused"))
        text += "balancing is paused: " + status_field_text(status, "autopilot.paused") + '\n';
    text += autopilot_nodes_text(status);
    const std::vector<sasl::Json> pending = status.objects(planner::kPendingSection);
    const double hidden = status.number("autopilot.pending").value_or(0) - std::ssize(pending);
    if (!pending.empty()) text += "\nPending:\n" + decisions_text(pending, false);
    if (hidden > 0) text += "  and " + decimal(hidden, 0) + " more\n";
    if (!pending.empty() && mode == "propose")
        text += "`dlog autopilot mode act` lets the autopilot carry out its proposals\n";
    const std::vector<sasl::Json> decisions = status.objects(planner::kDecisionsSection);
    if (!decisions.empty()) text += "\nLatest decisions:\n" + decisions_text(decisions, true);
    for (const std::string& line :
         status.texts(planner::kWarningsSection).value_or(std::vector<std::string>()))
        text += "warning: " + printable(line) + '\n';
    return text;
}

port::Task<int> print_autopilot(Session& session, std::int64_t decision_count, bool is_json) {
    const auto entries = co_await read_autopilot(session, decision_count);
    if (!entries) co_return tell(entries.error());
    const std::string json = planner::status_json(*entries);
    const auto status = sasl::Json::parse(json);
    if (!status) co_return tell(kFailed, "the autopilot's status is not valid JSON");
    static_cast<void>(write_out(is_json ? json + '\n' : autopilot_text(*status)));
    co_return kOk;
}

port::Task<int> set_autopilot_mode(Session& session, std::string mode) {
    // Kafka would accept the unknown setting, and do nothing.
    if (const auto status = co_await read_autopilot(session, 0); !status)
        co_return tell(status.error());
    const client::ConfigTarget every_node{client::ConfigTarget::Kind::kBroker, ""};
    std::vector<client::SettingChange> changes{{"autopilot.mode", mode}};
    const auto done = co_await client::alter_settings(
        session.cluster, every_node, std::move(changes), false, session.deadline());
    if (!done) co_return tell(done.error());
    static_cast<void>(write_out("autopilot mode " + mode + '\n'));
    co_return kOk;
}

}  // namespace

int autopilot_status(const Invocation& invocation) {
    const auto count =
        whole_number("decisions", invocation.option("decisions"), 0, planner::kShownDecisionsMax);
    if (!count) return tell(kUsage, count.error());
    return run_session(invocation, [&](Session& session) {
        return print_autopilot(session, *count, invocation.is_on("json"));
    });
}

int autopilot_mode(const Invocation& invocation) {
    const std::string& mode = invocation.arguments.front();
    if (mode != "off" && mode != "propose" && mode != "act")
        return tell(kUsage, "MODE is off, propose or act, and not \"" + mode + '"');
    return run_session(invocation,
                       [&](Session& session) { return set_autopilot_mode(session, mode); });
}

}  // namespace dlog::cli
