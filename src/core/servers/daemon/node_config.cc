#include "daemon/node_config.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <string_view>

#include "access/certificate_names.h"
#include "base/assert.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "daemon/config_keys.h"
#include "daemon/listener_security.h"
#include "daemon/listeners.h"
#include "node/broker_config.h"
#include "node/hosts.h"

namespace dlog::daemon {

namespace {

/// Formats a setting as Kafka does: numbers without units, and booleans as true or false.
std::string kafka_text(const ConfigKey& key, const Config& config) {
    switch (key.type) {
        case KeyType::kInteger:
        case KeyType::kBytes:
            return std::to_string(config.integer(key.name));
        case KeyType::kBoolean:
            return config.boolean(key.name) ? "true" : "false";
        default:
            return config.text(key.name);
    }
}

/// Returns the value of `own` or of its Kafka synonym `kafka`. Setting both is an error.
ConfigResult<std::string> one_of(const Config& config, std::string_view own,
                                 std::string_view kafka) {
    if (!config.is_set(kafka)) return config.text(own);
    if (config.source(own) == ConfigSource::kDefault) return config.text(kafka);
    return unexpected(ConfigError{std::string(own) + " and " + std::string(kafka) +
                                  " are synonyms: set only one"});
}

/// Returns the Unix socket listener for the OS user that owns the data directory.
node::Listener owners_listener(const std::string& data_dir) {
    const std::filesystem::path path = std::filesystem::absolute(data_dir) / "dlog.sock";
    const port::Endpoint endpoint{.host = "unix:" + path.lexically_normal().string()};
    return {.name = "OWNER", .listen = endpoint, .advertised = endpoint, .is_for_owner = true};
}

ConfigResult<void> set_listeners(const Config& config, node::NodeConfig& node) {
    DLOG_TRY_ASSIGN(const std::string listen, one_of(config, "listen", "listeners"));
    DLOG_TRY_ASSIGN(const std::string advertise,
                    one_of(config, "advertise", "advertised.listeners"));
    DLOG_TRY_ASSIGN(node.listeners, parse_listeners(listen, advertise,
                                                    config.text("listener.security.protocol.map")));
    DLOG_TRY(check_anonymous_access(config, node.listeners));
    node.listeners.push_back(owners_listener(node.data_dir));
    node.certificate_name_rules = config.text("ssl.principal.mapping.rules");
    const auto names = access::CertificateNames::parse(node.certificate_name_rules);
    if (names) return {};
    return unexpected(ConfigError{"ssl.principal.mapping.rules: " + names.error()});
}

ConfigError bad_nodes(std::string_view part) {
    return ConfigError{"cluster.nodes has \"" + std::string(part) +
                       "\", which is not ID=HOST:PORT; expected a list such as "
                       "1=10.0.0.1:9190,2=10.0.0.2:9190,3=10.0.0.3:9190"};
}

ConfigResult<std::map<NodeId, port::Endpoint>> parse_nodes(std::string_view text) {
    std::map<NodeId, port::Endpoint> nodes;
    while (!text.empty()) {
        const std::size_t end = std::min(text.find(','), text.size());
        const std::string_view part = text.substr(0, end);
        text.remove_prefix(std::min(end + 1, text.size()));
        const std::size_t equals = part.find('=');
        if (equals == std::string_view::npos) return unexpected(bad_nodes(part));
        std::int32_t id = -1;

        port::Endpoint endpoint;
        const bool is_node = parse_into(part.substr(0, equals), id) && id >= 0 &&
                             port::parse_endpoint(part.substr(equals + 1), endpoint) &&
                             endpoint.port != 0 && !node::is_wildcard_address(endpoint.host);
        if (!is_node) return unexpected(bad_nodes(part));
        if (!nodes.emplace(NodeId(id), std::move(endpoint)).second) {
            return unexpected(ConfigError{"cluster.nodes names node " + std::to_string(id) +
                                          " twice: node IDs must be unique"});
        }
    }
    return nodes;
}

ConfigResult<void> set_cluster(const Config& config, node::NodeConfig& node) {
    node.rack = config.text("rack");
    node.failure_detection = milliseconds(config.integer("failure.detection.ms"));
    node.election = milliseconds(config.integer("election.ms"));
    node.activation = milliseconds(config.integer("activation.ms"));
    if (!config.is_set("cluster.nodes")) {
        if (!config.is_set("cluster.listen")) return {};
        return unexpected(ConfigError{"cluster.listen is set without cluster.nodes"});
    }
    DLOG_TRY_ASSIGN(node.cluster_nodes, parse_nodes(config.text("cluster.nodes")));
    if (!node.cluster_nodes.contains(node.node_id)) {
        return unexpected(ConfigError{
            "cluster.nodes is " + config.text("cluster.nodes") + " and does not list this node, " +
            std::to_string(node.node_id.value) + ": add it, or choose another with --node-id"});
    }
    if (config.is_set("cluster.listen") &&
        !port::parse_endpoint(config.text("cluster.listen"), node.cluster_listen))
        return unexpected(ConfigError{"cluster.listen must be HOST:PORT if cluster.nodes is set"});
    return {};
}

}  // namespace

ConfigResult<node::NodeConfig> make_node_config(const Config& config) {
    node::NodeConfig node;
    node.node_id = NodeId{static_cast<std::int32_t>(config.integer("node.id"))};
    node.data_dir = config.text("data.dir");
    if (node.data_dir.empty()) return unexpected(ConfigError{"data.dir is empty: specify a path"});
    DLOG_TRY(set_listeners(config, node));
    node.tail_bytes = static_cast<std::size_t>(config.integer("tail.bytes"));
    node.open_files_max = static_cast<std::size_t>(config.integer("open.files.max"));
    for (const ConfigKey& key : config_keys()) {
        if (!key.is_kafka || config.source(key.name) == ConfigSource::kDefault) continue;
        node.settings[std::string(key.name)] = kafka_text(key, config);
    }
    DLOG_TRY(set_cluster(config, node));
    if (auto applied = node::apply_settings(node); !applied) {
        return unexpected(ConfigError{std::move(applied).error()});
    }
    return node;
}

bool fit_into_descriptors(node::NodeConfig& node, std::uint64_t descriptors,
                          std::uint32_t core_count) {
    DLOG_ASSERT(core_count > 0);
    // Descriptors reserved for event loops, listeners, the log and short-lived files.
    constexpr std::uint64_t kOwn = 64;
    constexpr std::uint64_t kFilesMin = 16;
    const std::uint64_t files = std::uint64_t{node.open_files_max} * core_count;
    if (node.connections_max + files + kOwn <= descriptors) return false;
    const std::uint64_t connections = std::max<std::uint64_t>(descriptors - descriptors / 4, 1);
    const std::uint64_t rest = std::max(descriptors / 4, kOwn) - kOwn;
    node.connections_max =
        static_cast<std::uint32_t>(std::min<std::uint64_t>(node.connections_max, connections));
    node.open_files_max =
        std::min<std::uint64_t>(node.open_files_max, std::max(rest / core_count, kFilesMin));
    return true;
}

}  // namespace dlog::daemon
