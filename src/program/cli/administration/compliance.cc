#include "cli/administration/compliance.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/split.h"
#include "base/time_text.h"
#include "base/trim.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/admin.h"
#include "compliance/controls.h"
#include "port/clock.h"
#include "protocol/messages/describe_configs.h"

namespace dlog::cli {

namespace {

constexpr std::string_view kDisclaimer =
    "This report checks technical settings only. It is not a certification or legal advice.";

using ControlFindings = std::map<std::string, std::string, std::less<>>;
using NodeFindings = std::map<NodeId, ControlFindings>;

port::Task<client::Result<ControlFindings>> request_findings(
    Session* session, port::Task<client::Result<client::ConnectionPtr>> connect,
    std::string prefix) {
    DLOG_CO_TRY_ASSIGN(const client::ConnectionPtr connection, co_await std::move(connect));
    protocol::DescribeConfigsRequest request;
    request.resources.push_back(
        {.resource_type = std::to_underlying(client::ConfigTarget::Kind::kBroker),
         .resource_name = std::string(compliance::kReportResource) + prefix});
    DLOG_CO_TRY_ASSIGN(auto response,
                       co_await connection->call(request, {.deadline = session->deadline()}));
    ControlFindings findings;
    for (const auto& result : response->results) {
        if (result.error_code != protocol::ErrorCode::kNone)
            findings["error"] = result.error_message.value_or("the request was rejected");
        for (const auto& entry : result.configs) findings[entry.name] = entry.value.value_or("");
    }
    co_return findings;
}

/// Returns an empty string if all nodes meet the control.
std::string merged_finding(const NodeFindings& nodes, std::string_view control) {
    std::map<std::string, std::vector<NodeId>> reporters;
    for (const auto& [node, findings] : nodes) {
        const auto found = findings.find(control);
        reporters[found == findings.end() ? "could not be checked" : found->second].push_back(node);
    }
    std::vector<std::string> parts;
    for (const auto& [finding, ids] : reporters) {
        if (finding.empty()) continue;
        parts.push_back(reporters.size() == 1 ? finding : "node " + joined(ids) + ": " + finding);
    }
    return joined(parts, "; ");
}

int print_compliance(const Invocation& invocation, const NodeFindings& nodes, Timestamp now) {
    std::string text;
    std::vector<std::string> results;
    std::size_t failed = 0;
    for (std::size_t i = 0; i < compliance::kFrameworks.size(); ++i) {
        const compliance::Framework& framework = compliance::kFrameworks[i];
        if (invocation.is_given("framework") &&
            std::ranges::count(invocation.all("framework"), framework.id) == 0)
            continue;
        std::vector<std::vector<std::string>> rows{{"result", "control", "clause", "finding"}};
        for (const auto& [control, clauses] : compliance::kControls) {
            if (clauses[i].empty()) continue;
            const std::string finding = merged_finding(nodes, control);
            if (!finding.empty()) ++failed;
            rows.push_back({finding.empty() ? "pass" : "FAIL", std::string(control),
                            std::string(clauses[i]), finding.empty() ? "-" : finding});
            results.push_back(json_object({{"framework", json_string(framework.id)},
                                           {"control", json_string(control)},
                                           {"clause", json_string(clauses[i])},
                                           {"passed", json_bool(finding.empty())},
                                           {"finding", json_string(finding)}}));
        }
        text += std::string(framework.title) + '\n' + table_text(std::move(rows)) + '\n';
    }
    text += std::to_string(failed) + " of " + std::to_string(results.size()) +
            " checks failed at " + utc_text(now) + ".\n" + std::string(kDisclaimer);
    if (invocation.is_on("json")) {
        text = json_object({{"time", json_string(utc_text(now))},
                            {"topic_prefix", json_string(invocation.option("topic-prefix"))},
                            {"disclaimer", json_string(kDisclaimer)},
                            {"results", '[' + joined(results, ",") + ']'}});
    }
    return write_out(text + '\n') && failed == 0 ? kOk : kFailed;
}

port::Task<int> report_compliance(Session* session, const Invocation* invocation) {
    client::Cluster& cluster = session->cluster;
    const std::string prefix = invocation->option("topic-prefix");
    // This loads the addresses of the nodes.
    if (const auto topics = co_await cluster.all_topics(session->deadline()); !topics)
        co_return tell(topics.error());
    auto first = co_await request_findings(session, cluster.any_connection(), prefix);
    if (!first) co_return tell(first.error());
    if (!first->contains("nodes"))
        co_return tell(kFailed, "the server gives no compliance report: " + (*first)["error"]);
    NodeFindings nodes;
    for (const std::string_view id : split_at(trim(first->at("nodes")), ' ')) {
        const NodeId node(parse_prefix<std::int32_t>(id));
        const auto own = co_await request_findings(session, cluster.connection_to(node), prefix);
        nodes[node] = own.value_or(ControlFindings());
    }
    co_return print_compliance(*invocation, nodes, session->ports.clock.wall_now());
}

}  // namespace

int compliance_report(const Invocation& invocation) {
    return run_session(invocation,
                       [&](Session& session) { return report_compliance(&session, &invocation); });
}

}  // namespace dlog::cli
