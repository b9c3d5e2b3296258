#include "console/assessment/findings.h"

#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/split.h"
#include "base/trim.h"
#include "client/admin/admin.h"
#include "client/outcome.h"
#include "metadata/compliance/controls.h"
#include "port/clock.h"
#include "protocol/messages/describe_configs.h"

namespace dlog::assessment {

namespace {

port::Task<client::Result<Findings>> request_findings(
    port::Task<client::Result<client::ConnectionPtr>> connect, std::string prefix,
    Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const client::ConnectionPtr connection, co_await std::move(connect));
    protocol::DescribeConfigsRequest request;
    request.resources.push_back(
        {.resource_type = std::to_underlying(client::ConfigTarget::Kind::kBroker),
         .resource_name = std::string(compliance::kReportResource) + prefix});
    DLOG_CO_TRY_ASSIGN(auto response, co_await connection->call(request, {.deadline = deadline}));
    Findings findings;
    for (const auto& result : response->results) {
        DLOG_CO_TRY(client::outcome(result.error_code, result.error_message));
        for (const auto& entry : result.configs) findings[entry.name] = entry.value.value_or("");
    }
    co_return findings;
}

std::string merged_finding(const std::map<NodeId, Findings>& nodes, std::string_view control) {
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

}  // namespace

port::Task<client::Result<Findings>> collect_findings(client::Cluster& cluster,
                                                      std::string topic_prefix, Duration timeout) {
    const auto deadline = [&] { return cluster.ports().clock.now() + timeout; };
    // This loads the addresses of the nodes.
    DLOG_CO_TRY(co_await cluster.all_topics(deadline()));
    DLOG_CO_TRY_ASSIGN(Findings first, co_await request_findings(cluster.any_connection(),
                                                                 topic_prefix, deadline()));
    std::map<NodeId, Findings> nodes;
    for (const std::string_view id : split_at(trim(first["nodes"]), ' ')) {
        const NodeId node(parse_prefix<std::int32_t>(id));
        const auto own =
            co_await request_findings(cluster.connection_to(node), topic_prefix, deadline());
        nodes[node] = own.value_or(Findings());
    }
    if (nodes.empty())
        co_return std::unexpected(client::broker_error(protocol::ErrorCode::kUnsupportedVersion,
                                                       "the server has no compliance report"));
    Findings merged;
    for (const compliance::Control& control : compliance::kControls)
        merged.emplace(control.id, merged_finding(nodes, control.id));
    co_return merged;
}

}  // namespace dlog::assessment
