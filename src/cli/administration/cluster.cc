#include <algorithm>
#include <cstdio>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/administration/handlers.h"
#include "cli/administration/replica_check.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/admin.h"
#include "client/admin/dropped_topics.h"
#include "client/admin/overview.h"
#include "client/partition_text.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/features.h"
#include "metadata/recovery/loss_report.h"
#include "metadata/state.h"
#include "port/clock.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/describe_cluster.h"
#include "protocol/messages/describe_configs.h"
#include "protocol/messages/elect_leaders.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/unregister_broker.h"
#include "protocol/messages/update_features.h"
#include "schema/descriptor_settings.h"

namespace dlog::cli {

namespace {

using port::Task;
using protocol::ErrorCode;
using protocol::MetadataResponse;
using Nodes = ClusterNodes;

/// The polling interval while waiting for replicas to move or catch up.
constexpr Duration kLookAgain = seconds(1);

/// The partitions and the state of one node.
struct NodeLine {
    std::string address = "-";
    std::string rack;
    bool is_up = false;
    std::size_t leads = 0;
    std::size_t replicas = 0;
    std::size_t lagging = 0;  ///< replicas that are not in sync
};

struct Overview {
    std::string cluster_id;
    std::map<std::int32_t, NodeLine> nodes;
    std::size_t partitions = 0;
    std::size_t under_replicated = 0;
    std::size_t without_leader = 0;
    /// The number of partitions with a single replica, and their topics.
    std::size_t single_replica = 0;
    std::set<std::string> single_replica_topics;
    /// Replicas that were quarantined because their records had been tampered with, by node.
    std::map<std::int32_t, client::StoredLogs> changed;
};

Task<client::Result<MetadataResponse>> ask_metadata(Session& session) {
    protocol::MetadataRequest request;
    request.topics.reset();
    request.allow_auto_topic_creation = false;
    DLOG_CO_TRY_ASSIGN(auto answer,
                       co_await session.cluster.call_any(std::move(request), session.deadline()));
    co_return std::move(answer.message);
}

/// Adds the dropped tables, which no listing has, but whose replicas move like any others.
Task<client::Result<MetadataResponse>> read_all_replicas(Session& session) {
    DLOG_CO_TRY_ASSIGN(MetadataResponse metadata, co_await ask_metadata(session));
    const auto dropped = co_await client::list_dropped_topics(session.cluster, session.deadline());
    if (!dropped && dropped.error().is_retriable()) co_return std::unexpected(dropped.error());
    // Apache Kafka rejects the request, and has no dropped tables.
    if (!dropped || dropped->empty()) co_return metadata;
    protocol::MetadataRequest request;
    request.allow_auto_topic_creation = false;
    request.topics.emplace();
    for (const client::DroppedTopic& topic : *dropped)
        request.topics->emplace_back().name = topic.reserved_name;
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await session.cluster.call_any(std::move(request), session.deadline()));
    metadata.topics.insert(metadata.topics.end(), response->topics.begin(), response->topics.end());
    co_return metadata;
}

std::size_t count_up(const Nodes& nodes, std::int32_t except) {
    return static_cast<std::size_t>(std::ranges::count_if(
        nodes, [except](const auto& node) { return !node.is_fenced && node.broker_id != except; }));
}

Overview overview_of(const MetadataResponse& metadata, const Nodes& nodes) {
    Overview overview{.cluster_id = metadata.cluster_id.value_or("")};
    for (const auto& node : nodes) {
        overview.nodes[node.broker_id] = {.address = node.host + ":" + std::to_string(node.port),
                                          .rack = node.rack.value_or(""),
                                          .is_up = !node.is_fenced};
    }
    for (const auto& topic : metadata.topics) {
        for (const auto& partition : topic.partitions) {
            ++overview.partitions;
            if (partition.replica_nodes.size() == 1) {
                ++overview.single_replica;
                overview.single_replica_topics.insert(printable(topic.name.value_or("")));
            }
            const auto& in_sync = partition.isr_nodes;
            if (in_sync.size() < partition.replica_nodes.size()) ++overview.under_replicated;
            if (partition.leader_id < 0) ++overview.without_leader;
            if (partition.leader_id >= 0) ++overview.nodes[partition.leader_id].leads;
            for (const std::int32_t node : partition.replica_nodes) {
                NodeLine& line = overview.nodes[node];
                ++line.replicas;
                if (std::ranges::find(in_sync, node) == in_sync.end()) ++line.lagging;
            }
        }
    }
    return overview;
}

std::string state_of(const NodeLine& node) {
    return node.is_up ? "up" : "down";
}

/// Collects each node's quarantined replicas. Skips nodes that are down or deny the request.
Task<void> find_changed(Session& session, Nodes nodes, Overview& overview) {
    for (const auto& node : nodes) {
        if (node.is_fenced) continue;
        const NodeId id(node.broker_id);
        session.cluster.learn_broker(id, {node.host, static_cast<std::uint16_t>(node.port)});
        auto logs = co_await client::stored_logs(session.cluster, id, session.deadline());
        if (!logs || logs->set_aside.empty()) continue;
        overview.changed.emplace(node.broker_id, *std::move(logs));
    }
}

std::string changed_text(const Overview& overview) {
    std::string text;
    for (const auto& [node, logs] : overview.changed) {
        for (const auto& [topic, partition] : logs.set_aside) {
            text += "RECORDS WERE TAMPERED WITH on node " + std::to_string(node) + ", in " +
                    client::partition_text(printable(topic), partition) +
                    ". The replica was rebuilt from the others; the modified files are in " +
                    printable(logs.set_aside_in) + " until you remove them.\n";
        }
    }
    return text;
}

std::string changed_json(const Overview& overview) {
    std::vector<std::string> changed;
    for (const auto& [node, logs] : overview.changed) {
        for (const auto& [topic, partition] : logs.set_aside) {
            changed.push_back(json_object({{"node", std::to_string(node)},
                                           {"topic", json_string(topic)},
                                           {"partition", std::to_string(partition)},
                                           {"files", json_string(logs.set_aside_in)}}));
        }
    }
    return json_array(changed);
}

std::string single_replica_text(const Overview& overview) {
    constexpr std::size_t kTopicsShown = 5;
    if (overview.single_replica == 0) return {};
    std::vector names(overview.single_replica_topics.begin(), overview.single_replica_topics.end());
    if (names.size() > kTopicsShown) {
        names[kTopicsShown] = "and " + std::to_string(names.size() - kTopicsShown) + " more";
        names.resize(kTopicsShown + 1);
    }
    const std::size_t nodes = overview.nodes.size();
    return "warning: " + plural(overview.single_replica, "partition") +
           " with a single replica, in " + joined(names, ", ") +
           "\n  one disk failure loses records; " + (nodes == 1 ? "add nodes, and " : "") +
           "run `dlog topic alter --all --replicas " + (nodes == 2 ? "2" : "3") + "`\n";
}

std::string overview_text(const Overview& overview) {
    std::vector<std::vector<std::string>> rows{
        {"node", "state", "address", "rack", "leads", "replicas", "not in sync"}};
    for (const auto& [id, node] : overview.nodes) {
        rows.push_back({std::to_string(id), state_of(node), node.address,
                        node.rack.empty() ? "-" : node.rack, std::to_string(node.leads),
                        std::to_string(node.replicas), std::to_string(node.lagging)});
    }
    return "cluster " + printable(overview.cluster_id) +
           "  partitions=" + std::to_string(overview.partitions) +
           "  under replicated=" + std::to_string(overview.under_replicated) +
           "  without leader=" + std::to_string(overview.without_leader) + '\n' + table_text(rows) +
           single_replica_text(overview) + changed_text(overview);
}

std::string overview_json(const Overview& overview) {
    std::vector<std::string> nodes;
    for (const auto& [id, node] : overview.nodes) {
        nodes.push_back(json_object({{"node", std::to_string(id)},
                                     {"state", json_string(state_of(node))},
                                     {"address", json_string(node.address)},
                                     {"rack", json_string(node.rack)},
                                     {"leads", std::to_string(node.leads)},
                                     {"replicas", std::to_string(node.replicas)},
                                     {"not_in_sync", std::to_string(node.lagging)}}));
    }
    return json_object({{"cluster", json_string(overview.cluster_id)},
                        {"partitions", std::to_string(overview.partitions)},
                        {"single_replica", std::to_string(overview.single_replica)},
                        {"under_replicated", std::to_string(overview.under_replicated)},
                        {"without_leader", std::to_string(overview.without_leader)},
                        {"nodes", json_array(nodes)},
                        {"changed", changed_json(overview)}}) +
           '\n';
}

/// Describes what `--wait` is waiting for: the number of leaderless or under-replicated partitions,
/// or else of nodes that are down. Returns an empty string if all is healthy.
std::string missing_in(const Overview& overview) {
    const std::size_t partitions = std::max(overview.under_replicated, overview.without_leader);
    if (partitions > 0) return plural(partitions, "partition");
    const auto nodes = static_cast<std::size_t>(
        std::ranges::count_if(overview.nodes, [](const auto& node) { return !node.second.is_up; }));
    return nodes > 0 ? plural(nodes, "node") : "";
}

Task<int> status(Session& session, bool waits, bool is_json) {
    Overview overview;
    std::string told;
    std::set<std::string> complaints;
    for (;; co_await port::sleep_for(session.ports.clock, kLookAgain)) {
        auto metadata = co_await ask_metadata(session);
        if (!metadata) co_return tell(metadata.error());
        auto nodes = co_await describe_nodes(session);
        if (!nodes) co_return tell(nodes.error());
        const auto silent = co_await check_replicas(&session, &*metadata, &*nodes);
        if (!silent) co_return tell(silent.error());
        overview = overview_of(*metadata, *nodes);
        const std::string missing = missing_in(overview);
        if (waits && !missing.empty() && std::exchange(told, missing) != missing) {
            std::fprintf(stderr, "waiting for %s\n", missing.c_str());
        }
        for (const std::string& line : *silent) {
            if (complaints.insert(line).second) std::fprintf(stderr, "%s\n", line.c_str());
        }
        if (waits && !missing.empty()) continue;
        co_await find_changed(session, *std::move(nodes), overview);
        break;
    }
    static_cast<void>(write_out(is_json ? overview_json(overview) : overview_text(overview)));
    if (overview.without_leader == 0 || is_json) co_return kOk;
    const bool are_all_up =
        std::ranges::all_of(overview.nodes, [](const auto& node) { return node.second.is_up; });
    co_return tell(kOk, plural(overview.without_leader, "partition") + " without a leader\n  " +
                            (are_all_up ? "if this persists, check the node logs"
                                        : "start the nodes that are down") +
                            "; if data is permanently lost, see `dlog cluster recover --dry-run`");
}

std::expected<std::int32_t, std::string> node_of(const Invocation& invocation) {
    DLOG_TRY_ASSIGN(const std::int64_t node,
                    whole_number("NODE", invocation.arguments.front(), 0, INT32_MAX));
    return static_cast<std::int32_t>(node);
}

client::ConfigTarget broker_target(std::int32_t node) {
    return {client::ConfigTarget::Kind::kBroker, std::to_string(node)};
}

Task<client::Result<void>> alter_node(Session& session, std::int32_t node,
                                      std::vector<client::SettingChange> changes) {
    return client::alter_settings(session.cluster, broker_target(node), std::move(changes), false,
                                  session.deadline());
}

/// Returns the node's replica count, and prints it if it differs from the last printed count,
/// `told`.
std::size_t tell_replicas(const MetadataResponse& metadata, std::int32_t node, std::size_t& told) {
    const Overview overview = overview_of(metadata, {});
    const auto found = overview.nodes.find(node);
    const std::size_t held = found == overview.nodes.end() ? 0 : found->second.replicas;
    if (std::exchange(told, held) != held) {
        std::fprintf(stderr, "node %d: %zu replicas\n", node, held);
    }
    return held;
}

Task<int> add_node(Session& session, std::int32_t node, bool waits) {
    const auto nodes = co_await describe_nodes(session);
    if (!nodes) co_return tell(nodes.error());
    const std::size_t others = count_up(*nodes, node);
    if (count_up(*nodes, -1) == others) {
        co_return tell(kFailed, "node " + std::to_string(node) +
                                    " is not running: start it with --node-id " +
                                    std::to_string(node) +
                                    " and --cluster-nodes listing it and an existing node");
    }
    if (others == 0) {
        co_return tell(kFailed, "there is no other node to take replicas from");
    }
    const auto set = co_await alter_node(
        session, node, {{std::string(kDraining), std::nullopt}, {std::string(kFilling), "true"}});
    if (!set) co_return tell(set.error());
    std::size_t told = SIZE_MAX;
    while (waits) {
        // The new setting may take a moment to reach the node.
        co_await port::sleep_for(session.ports.clock, kLookAgain);
        const auto is_going_on = co_await has_node_flag(session, node, kFilling);
        if (!is_going_on) co_return tell(is_going_on.error());
        const auto metadata = co_await ask_metadata(session);
        if (!metadata) co_return tell(metadata.error());
        (void)tell_replicas(*metadata, node, told);
        if (!*is_going_on) break;
    }
    static_cast<void>(write_out((waits ? "added " : "adding ") + std::to_string(node) + '\n'));
    co_return kOk;
}

/// Returns the reason why the node cannot be drained, or an empty string if it can.
std::string fault_of_draining(const MetadataResponse& metadata, const Nodes& nodes,
                              std::int32_t node) {
    const std::size_t others = count_up(nodes, node);
    for (const auto& topic : metadata.topics) {
        for (const auto& partition : topic.partitions) {
            const auto& replicas = partition.replica_nodes;
            const bool is_there = std::ranges::find(replicas, node) != replicas.end();
            if (!is_there || replicas.size() <= others) continue;
            return "node " + std::to_string(node) +
                   " cannot be drained: " + topic.name.value_or("") + " has " +
                   std::to_string(replicas.size()) + " replicas, and only " +
                   std::to_string(others) + " other nodes are up; add one first" +
                   (metadata::is_hidden_name(topic.name.value_or(""))
                        ? ", or delete this dropped table with `dlog topic delete`"
                        : "");
        }
    }
    return {};
}

Task<int> drain(Session& session, std::int32_t node, bool waits) {
    const auto before = co_await read_all_replicas(session);
    if (!before) co_return tell(before.error());
    const auto nodes = co_await describe_nodes(session);
    if (!nodes) co_return tell(nodes.error());
    const std::string fault = fault_of_draining(*before, *nodes, node);
    if (!fault.empty()) co_return tell(kFailed, fault);
    const auto set = co_await alter_node(session, node, {{std::string(kDraining), "true"}});
    if (!set) co_return tell(set.error());
    std::size_t told = SIZE_MAX;
    while (waits) {
        const auto metadata = co_await read_all_replicas(session);
        if (!metadata) co_return tell(metadata.error());
        if (tell_replicas(*metadata, node, told) == 0) break;
        co_await port::sleep_for(session.ports.clock, kLookAgain);
    }
    static_cast<void>(write_out((waits ? "drained " : "draining ") + std::to_string(node) + '\n'));
    co_return kOk;
}

Task<int> resume(Session& session, std::int32_t node) {
    const auto set = co_await alter_node(session, node, {{std::string(kDraining), std::nullopt}});
    if (!set) co_return tell(set.error());
    static_cast<void>(write_out("resumed " + std::to_string(node) + '\n'));
    co_return kOk;
}

Task<int> remove_node(Session& session, std::int32_t node) {
    protocol::UnregisterBrokerRequest request;
    request.broker_id = node;
    const auto answer = co_await session.cluster.call_any(request, session.deadline());
    if (!answer) co_return tell(answer.error());
    const protocol::UnregisterBrokerResponse& response = answer->message;
    if (response.error_code != ErrorCode::kNone) {
        std::string text = response.error_message.value_or("the node was not removed");
        // Replicas without a leader cannot move, so draining would never end.
        const auto metadata = co_await read_all_replicas(session);
        if (metadata && overview_of(*metadata, {}).without_leader > 0) {
            text +=
                "\n  some partitions have no leader; if the node is lost, run `dlog cluster "
                "recover` first";
        }
        co_return tell(kFailed, text);
    }
    static_cast<void>(write_out("removed " + std::to_string(node) + '\n'));
    co_return kOk;
}

/// Raises the feature level to the highest that the responding node supports. If another node does
/// not support that level, the error names it.
Task<int> upgrade(Session& session) {
    const protocol::ApiVersionsRequest question{.client_software_name = "dlog",
                                                .client_software_version = DLOG_VERSION};
    const auto versions = co_await session.cluster.call_any(question, session.deadline());
    if (!versions) co_return tell(versions.error());
    const auto& features = versions->message.supported_features;
    const auto level_of = [](const auto& list, auto member) {
        const auto found = std::ranges::find_if(
            list, [](const auto& one) { return one.name == metadata::kFeatureName; });
        return found == list.end() ? std::int16_t{0} : (*found).*member;
    };
    const std::int16_t latest =
        level_of(features, &protocol::ApiVersionsResponse::SupportedFeatureKey::max_version);
    const std::int16_t present =
        level_of(versions->message.finalized_features,
                 &protocol::ApiVersionsResponse::FinalizedFeatureKey::max_version_level);
    if (latest == 0) co_return tell(kFailed, "the server is not DLog: it has no feature level");
    if (present < latest) {
        protocol::UpdateFeaturesRequest request;
        request.feature_updates.push_back(
            {.feature = std::string(metadata::kFeatureName), .max_version_level = latest});
        const auto answer = co_await session.cluster.call_any(request, session.deadline());
        if (!answer) co_return tell(answer.error());
        if (answer->message.error_code != ErrorCode::kNone) {
            co_return tell(kFailed, answer->message.error_message.value_or("upgrade rejected"));
        }
    }
    static_cast<void>(write_out(
        "feature level " + std::to_string(latest) +
        (present < latest ? ", it was " + std::to_string(present) : std::string(" already")) +
        '\n'));
    co_return kOk;
}

Task<int> balance(Session& session) {
    protocol::ElectLeadersRequest request;
    request.topic_partitions.reset();
    request.timeout_ms = static_cast<std::int32_t>(session.timeout.ms() / 2);
    const auto answer = co_await session.cluster.call_any(std::move(request), session.deadline());
    if (!answer) co_return tell(answer.error());
    std::size_t moved = 0;
    std::string failures;
    for (const auto& topic : answer->message.replica_election_results) {
        for (const auto& one : topic.partition_result) {
            if (one.error_code == ErrorCode::kNone) {
                ++moved;
                continue;
            }
            failures += topic.topic + "-" + std::to_string(one.partition_id) + ": " +
                        one.error_message.value_or("") + '\n';
        }
    }
    static_cast<void>(write_out(plural(moved, "partition") + (moved == 1 ? " has" : " have") +
                                " another leader\n"));
    if (failures.empty()) co_return kOk;
    failures.pop_back();
    co_return tell(kFailed, failures);
}

/// Rebuilds the replica placement part of the cluster metadata in `state`.
void rebuild(const MetadataResponse& metadata, const Nodes& nodes, metadata::State& state) {
    for (const auto& node : nodes) {
        metadata::NodeRecord record;
        record.node_id = node.broker_id;
        record.rack = node.rack.value_or("");
        state.apply(record);
    }
    for (const auto& topic : metadata.topics) {
        metadata::TopicRecord record;
        record.name = topic.name.value_or("");
        record.topic_id = topic.topic_id;
        state.apply(record);
        for (const auto& partition : topic.partitions) {
            metadata::PartitionRecord part;
            part.topic_id = topic.topic_id;
            part.partition = partition.partition_index;
            part.replicas = partition.replica_nodes;
            state.apply(part);
        }
    }
}

/// Adds the topics' replication settings to `state`, except those that the server does not support.
Task<client::Result<void>> add_configs(Session& session, metadata::State& state) {
    protocol::DescribeConfigsRequest request;
    for (const auto& [name, topic] : state.topics()) {
        auto& resource = request.resources.emplace_back();
        resource.resource_type = static_cast<std::int8_t>(client::ConfigTarget::Kind::kTopic);
        resource.resource_name = name;
        resource.configuration_keys = {"replication.mode", "write.quorum", "min.insync.replicas"};
    }
    if (request.resources.empty()) co_return {};
    const auto answer = co_await session.cluster.call_any(std::move(request), session.deadline());
    if (!answer) co_return std::unexpected(answer.error());
    for (const auto& resource : answer->message.results) {
        const metadata::TopicPtr topic = state.topic(resource.resource_name);
        if (topic == nullptr) continue;
        for (const auto& config : resource.configs) {
            if (schema::is_descriptor_setting(config.name)) continue;
            metadata::TopicConfigRecord record;
            record.topic_id = topic->id;
            record.name = config.name;
            record.value = config.value;
            state.apply(record);
        }
    }
    co_return {};
}

std::string percent(double probability) {
    char text[32];
    std::snprintf(text, sizeof(text), "%.4g %%", probability * 100);
    return text;
}

Task<int> loss(Session& session, bool is_json) {
    const auto answer = co_await ask_metadata(session);
    if (!answer) co_return tell(answer.error());
    const auto nodes = co_await describe_nodes(session);
    if (!nodes) co_return tell(nodes.error());
    metadata::State state;
    rebuild(*answer, *nodes, state);
    if (const auto added = co_await add_configs(session, state); !added) {
        co_return tell(added.error());
    }
    const metadata::LossReport report = metadata::loss_report(state);
    std::vector<std::vector<std::string>> rows{{"nodes lost", "as placed", "placed at random"}};
    std::vector<std::string> lines;
    for (const metadata::LossLine& line : report.lines) {
        rows.push_back({std::to_string(line.failed), percent(line.placed), percent(line.random)});
        lines.push_back(json_object({{"failed", std::to_string(line.failed)},
                                     {"placed", std::to_string(line.placed)},
                                     {"random", std::to_string(line.random)}}));
    }
    const std::string text =
        "The probability of losing all replicas of some records when " +
        std::string("several nodes fail at once\n(nodes=") + std::to_string(report.nodes) +
        " partitions=" + std::to_string(report.partitions) +
        " sets of replicas=" + std::to_string(report.replica_sets) + "):\n" + table_text(rows);
    static_cast<void>(write_out(is_json ? json_array(lines) + '\n' : text));
    co_return kOk;
}

}  // namespace

int cluster_status(const Invocation& invocation) {
    const bool is_json = invocation.is_on("json");
    const bool waits = invocation.is_on("wait");
    return run_session(invocation,
                       [&](Session& session) { return status(session, waits, is_json); });
}

int cluster_add(const Invocation& invocation) {
    const auto node = node_of(invocation);
    if (!node) return tell(kUsage, node.error());
    const bool waits = !invocation.is_on("no-wait");
    return run_session(invocation,
                       [&](Session& session) { return add_node(session, *node, waits); });
}

int cluster_drain(const Invocation& invocation) {
    const auto node = node_of(invocation);
    if (!node) return tell(kUsage, node.error());
    const bool waits = !invocation.is_on("no-wait");
    return run_session(invocation, [&](Session& session) { return drain(session, *node, waits); });
}

int cluster_resume(const Invocation& invocation) {
    const auto node = node_of(invocation);
    if (!node) return tell(kUsage, node.error());
    return run_session(invocation, [&](Session& session) { return resume(session, *node); });
}

int cluster_remove(const Invocation& invocation) {
    const auto node = node_of(invocation);
    if (!node) return tell(kUsage, node.error());
    return run_session(invocation, [&](Session& session) { return remove_node(session, *node); });
}

int cluster_upgrade(const Invocation& invocation) {
    return run_session(invocation, [](Session& session) { return upgrade(session); });
}

int cluster_balance(const Invocation& invocation) {
    return run_session(invocation, [](Session& session) { return balance(session); });
}

int cluster_loss(const Invocation& invocation) {
    const bool is_json = invocation.is_on("json");
    return run_session(invocation, [&](Session& session) { return loss(session, is_json); });
}

}  // namespace dlog::cli
