#include "daemon/config_keys.h"

#include <algorithm>
#include <iterator>
#include <vector>

#include "base/ascii.h"
#include "daemon/feature.h"
#include "daemon/security_keys.h"
#include "node/broker_config.h"

namespace dlog::daemon {

namespace {

constexpr std::int64_t kInt32Max = INT32_MAX;

// NOLINTNEXTLINE(readability-function-size): a table without logic.
std::vector<ConfigKey> node_keys() {
    return {
        // The node
        {.name = "config",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "Read settings from this TOML file."},
        {.name = "node.id",
         .type = KeyType::kInteger,
         .default_value = "1",
         .value_name = "N",
         .documentation = "The ID of this node. Kafka clients see it as the broker ID.",
         .maximum = kInt32Max},
        {.name = "data.dir",
         .type = KeyType::kText,
         .default_value = "./data",
         .value_name = "PATH",
         .documentation = "The data directory. It is created if it does not exist."},
        {.name = "http",
         .type = KeyType::kPlace,
         .default_value = "127.0.0.1:9644",
         .value_name = "[SCHEME://]HOST:PORT",
         .documentation = "The HTTP listener, or `off`. /metrics, /healthz and /readyz are public; "
                          "the console and other endpoints are subject to access control. Takes "
                          "the same schemes as `listen`."},
        {.name = "http.allowed.hosts",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "HOST[:PORT],...",
         .documentation =
             "Host names of reverse proxies in front of `http`, as browsers see them. By default, "
             "protected endpoints accept only the node's own host names and origins."},
        {.name = "cores",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "N",
         .documentation =
             "Number of cores (event-loop threads). 0 uses every CPU available to the process.",
         .maximum = 1024},
        {.name = "log.level",
         .type = KeyType::kChoice,
         .default_value = "info",
         .value_name = "LEVEL",
         .documentation = "The minimum level of log messages written to standard error.",
         .choices = "debug|info|warn|error"},
        {.name = "log.format",
         .type = KeyType::kChoice,
         .default_value = "text",
         .value_name = "FORMAT",
         .documentation = "The log format: plain text, or one JSON object per line.",
         .choices = "text|json"},
    };
}

// NOLINTNEXTLINE(readability-function-size): a table without logic.
std::vector<ConfigKey> listener_keys() {
    return {
        {.name = "listen",
         .type = KeyType::kList,
         .default_value = "127.0.0.1:9092",
         .value_name = "[SCHEME://]HOST:PORT,...",
         .documentation =
             "The listeners for Kafka clients. 0.0.0.0:9092 binds all interfaces. `tls://` enables "
             "TLS, `sasl://` requires authentication, and `sasl+tls://` does both."},
        {.name = "advertise",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "[SCHEME://]HOST[:PORT],...",
         .documentation = "The addresses advertised to clients. Defaults to `listen`, and is "
                          "required if that is 0.0.0.0. A bare host applies to all listeners."},
        {.name = "http.advertise",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "[HOST][:PORT]",
         .documentation =
             "The address at which the SDKs reach the HTTP listener, if it is behind NAT "
             "or a port mapping."},
        {.name = "anonymous.access",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation =
             "Allows unauthenticated clients from other machines, including on `postgres` and "
             "`http`. Without it, the node does not start with a listener that would admit them."},
        {.name = "listeners",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "NAME://HOST:PORT,...",
         .documentation = "Kafka's name for `listen`. Set only one of them."},
        {.name = "advertised.listeners",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "NAME://HOST:PORT,...",
         .documentation = "Kafka's name for `advertise`. Set only one of them."},
        {.name = "listener.security.protocol.map",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "NAME:PROTOCOL,...",
         .documentation = "Maps custom listener names to security protocols: PLAINTEXT, SSL, "
                          "SASL_PLAINTEXT or SASL_SSL."},
        {.name = "ssl.keystore.location",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "PEM file with the server certificate chain and private key for client "
                          "listeners. Reloaded when it changes."},
        {.name = "ssl.key.location",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "PEM file with the private key, if the keystore lacks it."},
        {.name = "ssl.truststore.location",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "PEM file with the CAs that sign client certificates."},
        {.name = "ssl.client.auth",
         .type = KeyType::kChoice,
         .default_value = "none",
         .value_name = "RULE",
         .documentation =
             "Client certificate authentication (mTLS). The certificate sets the principal.",
         .choices = "none|requested|required"},
        {.name = "ssl.principal.mapping.rules",
         .type = KeyType::kText,
         .default_value = "DEFAULT",
         .value_name = "RULES",
         .documentation =
             "Rules, in Kafka's syntax, that map a certificate subject to a principal."},
        {.name = "ssl.enabled.protocols",
         .type = KeyType::kChoice,
         .default_value = "TLSv1.2,TLSv1.3",
         .value_name = "VERSIONS",
         .documentation = "The TLS versions that clients may use.",
         .choices = "TLSv1.2,TLSv1.3|TLSv1.3"},
        {.name = "tls.profile",
         .type = KeyType::kChoice,
         .default_value = "default",
         .value_name = "NAME",
         .documentation = "With `cnsa2`, TLS listeners and inter-node connections use only "
                          "ML-KEM-1024, ML-DSA-87 and AES-256.",
         .choices = "default|cnsa2"},
    };
}

// NOLINTNEXTLINE(readability-function-size): a table without logic.
std::vector<ConfigKey> cluster_keys() {
    return {
        {.name = "cluster.nodes",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "ID=HOST:PORT,...",
         .documentation = "All nodes of the cluster, including this one, with their inter-node "
                          "addresses, as in `1=10.0.0.1:9190,2=10.0.0.2:9190,3=10.0.0.3:9190`. Ids "
                          "alone, as in `1,2,3`, form a cluster on this machine, with ports that "
                          "follow from `node.id`. If unset, the node runs standalone."},
        {.name = "cluster.listen",
         .type = KeyType::kEndpoint,
         .default_value = "",
         .value_name = "HOST:PORT",
         .documentation = "The listener for inter-node connections. Default: this node's address "
                          "in `cluster.nodes`."},
        {.name = "cluster.secret.file",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation =
             "File with the shared secret from `dlog cluster secret`, which authenticates nodes "
             "and encrypts inter-node traffic (TLS 1.3). With several lines, the node presents the "
             "first secret and accepts all of them. Reloaded when it changes."},
        {.name = "cluster.tls.certificate",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "This node's PEM certificate for inter-node mutual TLS (TLS 1.3), used "
                          "as both server and client. Peers must present a certificate for their "
                          "host name, signed by `cluster.tls.authority`."},
        {.name = "cluster.tls.key",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "PEM file with the private key of `cluster.tls.certificate`."},
        {.name = "cluster.tls.authority",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "PEM file with the CAs that sign node certificates."},
        {.name = "cluster.accept.plain",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation =
             "Also allows plaintext connections with nodes that have no secret or certificate. Use "
             "it only while enabling encryption on a running cluster."},
        {.name = "rack",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "NAME",
         .documentation = "The rack (failure domain) of this node. The replicas of a partition are "
                          "spread across racks."},
        {.name = "failure.detection.ms",
         .type = KeyType::kInteger,
         .default_value = "300",
         .value_name = "MS",
         .documentation = "A node that is silent for this long is considered down, and its "
                          "partitions elect new leaders.",
         .minimum = 50,
         .maximum = 60'000},
        {.name = "election.ms",
         .type = KeyType::kInteger,
         .default_value = "200",
         .value_name = "MS",
         .documentation = "The target time for a leader election.",
         .minimum = 20,
         .maximum = 60'000},
        {.name = "activation.ms",
         .type = KeyType::kInteger,
         .default_value = "150",
         .value_name = "MS",
         .documentation = "The target time for a new leader to start serving. A leader without a "
                          "quorum steps down after seven times this value.",
         .minimum = 20,
         .maximum = 60'000},
    };
}

/// DLog's own limits on memory and files.
std::vector<ConfigKey> limit_keys() {
    return {
        {.name = "tail.bytes",
         .type = KeyType::kBytes,
         .default_value = "67108864",
         .value_name = "BYTES",
         .documentation = "Size of each core's in-memory cache of the newest batches.",
         .minimum = 1 << 20},
        {.name = "open.files.max",
         .type = KeyType::kInteger,
         .default_value = "4096",
         .value_name = "N",
         .documentation = "Maximum number of open segment files per core.",
         .minimum = 16,
         .maximum = 1 << 20},
    };
}

/// Converts a Kafka broker setting to a configuration key.
ConfigKey broker_key(const node::BrokerSetting& setting) {
    using metadata::ConfigType;
    const metadata::ConfigDefinition& definition = setting.definition;
    ConfigKey key{.name = definition.name,
                  .value_name = "TEXT",
                  .documentation = std::string(definition.documentation),
                  .is_kafka = true};
    if (setting.has_default) key.default_value = definition.default_value;
    switch (definition.type) {
        case ConfigType::kBoolean:
            key.type = KeyType::kBoolean;
            key.value_name = "true|false";
            break;
        case ConfigType::kInt:
        case ConfigType::kLong:
            key.type = definition.name.ends_with(".bytes") ? KeyType::kBytes : KeyType::kInteger;
            key.value_name = key.type == KeyType::kBytes ? "BYTES" : "N";
            key.minimum = definition.minimum;
            key.maximum = definition.maximum;
            break;
        case ConfigType::kString:
            if (!definition.allowed.empty()) key.type = KeyType::kChoice;
            key.choices = definition.allowed;
            break;
        case ConfigType::kDouble:
        case ConfigType::kList:
            break;
    }
    return key;
}

std::vector<ConfigKey> make_keys() {
    std::vector<ConfigKey> keys = node_keys();
    for (auto& more : {listener_keys(), authentication_keys(), ldap_keys(), cluster_keys(),
                       key_management_keys(), sso_keys(), limit_keys()}) {
        keys.insert(keys.end(), more.begin(), more.end());
    }
    for (const Feature& feature : features()) {
        if (feature.settings != nullptr)
            std::ranges::move(feature.settings(), std::back_inserter(keys));
    }
    for (const node::BrokerSetting& setting : node::broker_settings()) {
        // Operators set these on a running node.
        const std::string_view name = setting.definition.name;
        if (name == node::kDrainingSetting || name == node::kFillingSetting) continue;
        // Skip settings that have only one possible value or that another key controls.
        if (!setting.definition.refused.empty()) continue;
        keys.push_back(broker_key(setting));
    }
    return keys;
}

}  // namespace

std::span<const ConfigKey> config_keys() {
    static const std::vector<ConfigKey> keys = make_keys();
    return keys;
}

int find_config_key(std::string_view name) {
    const auto keys = config_keys();
    for (std::size_t i = 0; i < keys.size(); ++i) {
        if (keys[i].name == name) return static_cast<int>(i);
    }
    return -1;
}

std::string flag_name(std::string_view key) {
    if (key == "tier.url") return "tier";
    if (key == "sql.external.directories") return "external-dir";
    std::string name(key);
    for (char& c : name) {
        if (c == '.') c = '-';
    }
    return name;
}

std::string environment_name(std::string_view key) {
    std::string name = "DLOG_";
    for (const char c : key) name += c == '.' ? '_' : upper_ascii(c);
    return name;
}

namespace {

/// "text|json" -> " One of text, json."
std::string choices_text(std::string_view choices) {
    if (choices.empty()) return {};
    std::string out = " One of ";
    for (const char c : choices) {
        if (c == '|') {
            out += ", ";
        } else {
            out += c;
        }
    }
    return out + ".";
}

std::string code(std::string_view text) {
    return text.empty() ? std::string() : "`" + std::string(text) + "`";
}

}  // namespace

std::string config_table_markdown() {
    std::string out =
        "| key | flag | environment | default | description |\n| --- | --- | --- | --- | --- |\n";
    for (const ConfigKey& key : config_keys()) {
        out += "| " + code(key.name) + " | " + code("--" + flag_name(key.name)) + " | " +
               code(environment_name(key.name)) + " | " + code(key.default_value) + " | " +
               key.documentation + choices_text(key.choices) + " |\n";
    }
    return out;
}

}  // namespace dlog::daemon
