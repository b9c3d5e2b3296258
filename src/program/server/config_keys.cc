#include "server/config_keys.h"

#include <vector>

#include "base/ascii.h"
#include "node/broker_config.h"

namespace dlog::server {

namespace {

constexpr std::int64_t kInt32Max = INT32_MAX;
/// Ten years.
constexpr std::int64_t kTokenMsMax = std::int64_t{3'650} * 86'400'000;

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
         .documentation = "This node's number, which clients see as the broker id.",
         .maximum = kInt32Max},
        {.name = "data.dir",
         .type = KeyType::kText,
         .default_value = "./data",
         .value_name = "PATH",
         .documentation = "The folder that holds the logs. Made when it does not exist."},
        {.name = "http",
         .type = KeyType::kPlace,
         .default_value = "127.0.0.1:9644",
         .value_name = "[SCHEME://]HOST:PORT",
         .documentation = "Where HTTP is served: /metrics, /healthz and /readyz to everybody, the "
                          "console and the rest to users. Schemes are those of `listen`; `off` "
                          "for nowhere."},
        {.name = "http.allowed.hosts",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "HOST[:PORT],...",
         .documentation =
             "Names of proxies before `http`, as browsers show them. Without them, only pages of "
             "the node's own names and addresses may ask for what is for users."},
        {.name = "otlp",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Opens OpenTelemetry's two ports, `otlp.grpc` and `otlp.http`, for "
                          "traces, metrics and logs."},
        {.name = "otlp.grpc",
         .type = KeyType::kPlace,
         .default_value = "127.0.0.1:4317",
         .value_name = "[SCHEME://]HOST:PORT",
         .documentation = "Where OTLP is taken by gRPC. Setting it opens the port without `otlp`. "
                          "Schemes and sign-in are those of `http`."},
        {.name = "otlp.http",
         .type = KeyType::kPlace,
         .default_value = "127.0.0.1:4318",
         .value_name = "[SCHEME://]HOST:PORT",
         .documentation = "Where OTLP is taken by HTTP, like `otlp.grpc`."},
        {.name = "telemetry.label.values.max",
         .type = KeyType::kInteger,
         .default_value = "10000",
         .value_name = "N",
         .documentation = "The most values that one label of one metric may have within an hour. "
                          "Samples with further values are dropped, and their sender is told.",
         .minimum = 1},
        {.name = "telemetry.series.max",
         .type = KeyType::kInteger,
         .default_value = "1000000",
         .value_name = "N",
         .documentation = "The most series that this node takes samples of within an hour.",
         .minimum = 1,
         .maximum = 1'000'000'000},
        {.name = "telemetry.traces.keep.percent",
         .type = KeyType::kInteger,
         .default_value = "100",
         .value_name = "PERCENT",
         .documentation = "Below 100, tail sampling keeps all traces with an error or a slow span, "
                          "and this share of the others.",
         .maximum = 100},
        {.name = "telemetry.traces.slow.ms",
         .type = KeyType::kInteger,
         .default_value = "1000",
         .value_name = "N",
         .documentation = "For tail sampling, a span that takes so long is slow.",
         .maximum = INT32_MAX},
        {.name = "telemetry.traces.wait.ms",
         .type = KeyType::kInteger,
         .default_value = "30000",
         .value_name = "N",
         .documentation = "How long tail sampling lets a span wait for the rest of its trace.",
         .maximum = 3'600'000},
        {.name = "postgres",
         .type = KeyType::kText,
         .default_value = "127.0.0.1:5432",
         .value_name = "[SCHEME://]HOST:PORT",
         .documentation =
             "Where PostgreSQL's clients ask topics as tables; `off` for nowhere. They sign in if "
             "every listener of `listen` asks for it, if other machines reach the address, or with "
             "`sasl://` before it; `tls://` and `sasl+tls://` have them encrypt."},
        {.name = "cores",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "N",
         .documentation =
             "How many cores (loops) the node uses; 0 for all that the process may run on.",
         .maximum = 1024},
        {.name = "log.level",
         .type = KeyType::kChoice,
         .default_value = "info",
         .value_name = "LEVEL",
         .documentation = "The least level of log lines that are written to standard error.",
         .choices = "debug|info|warn|error"},
        {.name = "log.format",
         .type = KeyType::kChoice,
         .default_value = "text",
         .value_name = "FORMAT",
         .documentation = "Log lines as text, or one JSON object a line.",
         .choices = "text|json"},
    };
}

std::vector<ConfigKey> listener_keys() {
    return {
        {.name = "listen",
         .type = KeyType::kList,
         .default_value = "127.0.0.1:9092",
         .value_name = "[SCHEME://]HOST:PORT,...",
         .documentation =
             "Where clients connect. 0.0.0.0:9092 listens on every address; `tls://` "
             "before it encrypts, `sasl://` asks to sign in, `sasl+tls://` does both."},
        {.name = "advertise",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "[SCHEME://]HOST[:PORT],...",
         .documentation = "The address that clients are told to come back to. Default: the one of "
                          "`listen`; must be set when that is 0.0.0.0. A host alone is for all "
                          "listeners."},
        {.name = "anonymous.access",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Lets clients of other machines come in without signing in, also to "
                          "`postgres` and `http`. Otherwise a listener that would do so is "
                          "refused."},
        {.name = "listeners",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "NAME://HOST:PORT,...",
         .documentation = "As in Kafka, instead of `listen`."},
        {.name = "advertised.listeners",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "NAME://HOST:PORT,...",
         .documentation = "As in Kafka, instead of `advertise`."},
        {.name = "listener.security.protocol.map",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "NAME:PROTOCOL,...",
         .documentation =
             "The protocols of listeners that have names of their own: PLAINTEXT, SSL, "
             "SASL_PLAINTEXT or SASL_SSL."},
        {.name = "ssl.keystore.location",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "The certificate that clients are shown, with those that lead to its "
                          "authority, and its key, in PEM. Read again when it changes."},
        {.name = "ssl.key.location",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "The key, if it is in a file of its own."},
        {.name = "ssl.truststore.location",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "The certificates, in PEM, of who signs those of clients."},
        {.name = "ssl.client.auth",
         .type = KeyType::kChoice,
         .default_value = "none",
         .value_name = "RULE",
         .documentation = "Whether clients show a certificate, which names their principal.",
         .choices = "none|requested|required"},
        {.name = "ssl.principal.mapping.rules",
         .type = KeyType::kText,
         .default_value = "DEFAULT",
         .value_name = "RULES",
         .documentation = "Kafka's rules that make a principal's name of a certificate's subject."},
        {.name = "ssl.enabled.protocols",
         .type = KeyType::kChoice,
         .default_value = "TLSv1.2,TLSv1.3",
         .value_name = "VERSIONS",
         .documentation = "The versions of TLS that clients may speak.",
         .choices = "TLSv1.2,TLSv1.3|TLSv1.3"},
    };
}

std::vector<ConfigKey> cluster_keys() {
    return {
        {.name = "cluster.nodes",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "ID=HOST:PORT,...",
         .documentation = "The nodes of the cluster, this one included, with the addresses where "
                          "they listen for each other, as in "
                          "`1=10.0.0.1:9190,2=10.0.0.2:9190,3=10.0.0.3:9190`. Not set: the node is "
                          "alone."},
        {.name = "cluster.listen",
         .type = KeyType::kEndpoint,
         .default_value = "",
         .value_name = "HOST:PORT",
         .documentation = "Where this node listens for the others. Default: its address in "
                          "`cluster.nodes`."},
        {.name = "cluster.secret.file",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "The secret that all nodes of the cluster share, from `dlog cluster "
                          "secret`. With it nodes encrypt what they say to each other (TLS 1.3), "
                          "and speak only to those that know it. Of several lines the first is "
                          "shown and all are believed. Read again when it changes."},
        {.name = "cluster.tls.certificate",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "This node's certificate in PEM, for server and client. With it nodes "
                          "encrypt what they say to each other (TLS 1.3), and speak only to those "
                          "whose certificates `cluster.tls.authority` has signed for their names."},
        {.name = "cluster.tls.key",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "The key of `cluster.tls.certificate`, in PEM."},
        {.name = "cluster.tls.authority",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "The certificates, in PEM, of who signs those of the nodes."},
        {.name = "cluster.accept.plain",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Also speaks in the clear to nodes that have neither secret nor "
                          "certificate: only while the nodes of a running cluster get theirs."},
        {.name = "rack",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "NAME",
         .documentation = "What this node shares with others that fail with it: the replicas of a "
                          "partition are spread over racks."},
        {.name = "failure.detection.ms",
         .type = KeyType::kInteger,
         .default_value = "300",
         .value_name = "MS",
         .documentation = "A node that was silent for so long counts as lost, and other nodes take "
                          "over what it led.",
         .minimum = 50,
         .maximum = 60'000},
        {.name = "election.ms",
         .type = KeyType::kInteger,
         .default_value = "200",
         .value_name = "MS",
         .documentation = "Within which a new leader is to be elected.",
         .minimum = 20,
         .maximum = 60'000},
        {.name = "activation.ms",
         .type = KeyType::kInteger,
         .default_value = "150",
         .value_name = "MS",
         .documentation = "Within which a new leader is to serve. One that too few replicas answer "
                          "gives its place up after seven times as long.",
         .minimum = 20,
         .maximum = 60'000},
    };
}

/// How clients sign in, where a listener asks for it.
std::vector<ConfigKey> sign_in_keys() {
    return {
        {.name = "sasl.enabled.mechanisms",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "LIST",
         .documentation = "How clients may sign in: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, "
                          "OAUTHBEARER, with commas. Default: SCRAM, and on connections that "
                          "nobody can listen to also the others."},
        {.name = "connections.max.reauth.ms",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "MS",
         .documentation = "How long a sign-in is good for: clients sign in again on the same "
                          "connection. 0: as long as the connection, or as the token."},
        {.name = "sasl.oauthbearer.expected.issuer",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "URL",
         .documentation = "Who issues the tokens that clients may sign in with "
                          "(the claim `iss`)."
                          " Its keys are found by OpenID Connect Discovery."},
        {.name = "sasl.oauthbearer.jwks.endpoint.url",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "URL",
         .documentation = "Where the keys of tokens are, when the issuer does not say: "
                          "`https://...`, `http://...` or `file:/...`."},
        {.name = "sasl.oauthbearer.expected.audience",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "LIST",
         .documentation = "Tokens have to be for one of these (the claim `aud`)."},
        {.name = "sasl.oauthbearer.required.scopes",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "LIST",
         .documentation = "Tokens have to have all of these scopes."},
        {.name = "sasl.oauthbearer.sub.claim.name",
         .type = KeyType::kText,
         .default_value = "sub",
         .value_name = "CLAIM",
         .documentation = "The claim that names the user."},
        {.name = "sasl.oauthbearer.groups.claim.name",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "CLAIM",
         .documentation = "The claim that lists the user's groups, as in "
                          "`realm_access.roles`."},
        {.name = "sasl.oauthbearer.scope.claim.name",
         .type = KeyType::kText,
         .default_value = "scope",
         .value_name = "CLAIM",
         .documentation = "The claim that lists the scopes."},
        {.name = "sasl.oauthbearer.clock.skew.seconds",
         .type = KeyType::kInteger,
         .default_value = "30",
         .value_name = "N",
         .documentation = "How far the clocks of the issuer and of this node may differ.",
         .maximum = 3600},
        {.name = "delegation.token.max.lifetime.ms",
         .type = KeyType::kInteger,
         .default_value = "604800000",
         .value_name = "MS",
         .documentation = "How long a delegation token can be good, however often it is renewed.",
         .minimum = 1,
         .maximum = kTokenMsMax},
        {.name = "delegation.token.expiry.time.ms",
         .type = KeyType::kInteger,
         .default_value = "86400000",
         .value_name = "MS",
         .documentation = "How long a delegation token is good until it is renewed.",
         .minimum = 1,
         .maximum = kTokenMsMax},
    };
}

/// Witnesses outside of the cluster, and the log of checkpoints that other programs read.
std::vector<ConfigKey> proof_keys() {
    return {
        {.name = "proofs.witnesses",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "KEY@URL,...",
         .documentation = "Witnesses outside of the cluster (`dlog witness`), which sign the "
                          "checkpoints of verified topics. All nodes need the same."},
        {.name = "proofs.witnesses.required",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "N",
         .documentation = "So many of them have to sign: otherwise there is no checkpoint, and no "
                          "receipt.",
         .maximum = 30},
        {.name = "proofs.checkpoints.interval.ms",
         .type = KeyType::kInteger,
         .default_value = "10000",
         .value_name = "MS",
         .documentation = "How often the newest checkpoint of each log goes to the topic "
                          "`__checkpoints`, which other programs can verify. 0: never.",
         .maximum = 86'400'000},
        {.name = "proofs.checkpoints.witnesses",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "KEY@URL,...",
         .documentation = "Witnesses that sign the log `__checkpoints`: any that speak "
                          "c2sp.org/tlog-witness."},
        {.name = "proofs.checkpoints.witnesses.required",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "N",
         .documentation = "So many of them have to sign before a checkpoint of that log is given "
                          "out.",
         .maximum = 30},
    };
}

/// A directory of users.
std::vector<ConfigKey> ldap_keys() {
    return {
        {.name = "ldap.url",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "ldaps://HOST[:PORT],...",
         .documentation = "The directory that checks the passwords of users whom the cluster does "
                          "not know; they sign in by PLAIN. Of several servers the first that "
                          "answers counts."},
        {.name = "ldap.start.tls",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Connections to `ldap://` go over to TLS before anything is said."},
        {.name = "ldap.truststore.location",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "The certificates, in PEM, of who signs the directory's. Default: those "
                          "that this machine trusts."},
        {.name = "ldap.user.dn",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "NAME",
         .documentation = "The distinguished name of users, as in "
                          "`uid={user},ou=people,dc=example,dc=org`."},
        {.name = "ldap.user.base",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "NAME",
         .documentation = "Instead: below which name users are searched for."},
        {.name = "ldap.user.filter",
         .type = KeyType::kText,
         .default_value = "(uid={user})",
         .value_name = "FILTER",
         .documentation = "What finds a user there."},
        {.name = "ldap.bind.dn",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "NAME",
         .documentation = "The account that searches. Default: none for users, and the user for "
                          "the user's groups."},
        {.name = "ldap.bind.password.file",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "Its password, in a file that other users of the machine cannot read."},
        {.name = "ldap.group.base",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "NAME",
         .documentation = "Below which name the user's groups are searched for, which may be "
                          "members of roles. Default: groups are not asked for."},
        {.name = "ldap.group.filter",
         .type = KeyType::kText,
         .default_value = "(member={dn})",
         .value_name = "FILTER",
         .documentation = "What finds the groups: `{dn}` is the user's distinguished name, "
                          "`{user}` the name that the user signs in with."},
        {.name = "ldap.group.attribute",
         .type = KeyType::kText,
         .default_value = "cn",
         .value_name = "ATTRIBUTE",
         .documentation = "What names a group."},
        {.name = "ldap.cache.ms",
         .type = KeyType::kInteger,
         .default_value = "60000",
         .value_name = "MS",
         .documentation = "How long a password that the directory has found right is taken without "
                          "asking again.",
         .maximum = 86'400'000},
    };
}

std::vector<ConfigKey> observe_keys() {
    return {
        {.name = "observe",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "The node writes its own metrics, log lines and spans to dlog_metrics, "
                          "dlog_logs and dlog_traces."},
        {.name = "observe.interval.ms",
         .type = KeyType::kInteger,
         .default_value = "15000",
         .value_name = "MS",
         .documentation = "The time between two samples of each of its metrics.",
         .minimum = 1'000,
         .maximum = 240'000},
        {.name = "observe.traces",
         .type = KeyType::kInteger,
         .default_value = "2",
         .value_name = "N",
         .documentation = "How many traces each core keeps in a second, of each kind: failed, slow "
                          "and random requests. Clients may have ten times as many followed. 0 for "
                          "no traces.",
         .maximum = 100},
        {.name = "observe.verification",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "If those three topics are not there yet, it makes them with "
                          "`verification=true`, so that their records can be proven."},
    };
}

std::vector<ConfigKey> alert_keys() {
    return {
        {.name = "alerts.rules",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "FILE,...",
         .documentation = "Files of alerting and recording rules in Prometheus' format; `builtin` "
                          "for DLog's rules about itself. They are loaded again when they change."},
        {.name = "alerts.alertmanager",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "URL,...",
         .documentation = "Alertmanagers that get the alerts."},
        {.name = "alerts.webhook",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "URL,...",
         .documentation = "Webhooks that get the alerts, in Alertmanager's format."},
        {.name = "alerts.external.labels",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "NAME=VALUE,...",
         .documentation = "Labels that are added to the alerts that are sent."},
        {.name = "alerts.external.url",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "URL",
         .documentation = "Where people reach the HTTP port, for the links in alerts."},
    };
}

std::vector<ConfigKey> sql_keys() {
    return {
        {.name = "sql.columns.bytes",
         .type = KeyType::kBytes,
         .default_value = "17179869184",
         .value_name = "BYTES",
         .documentation =
             "The most that the column files of one process of SQL take on disk; 0 for no files. "
             "They also make room when the disk is nearly full.",
         .minimum = 0,
         .maximum = std::int64_t{1} << 60},
        {.name = "sql.columns.cpu.percent",
         .type = KeyType::kInteger,
         .default_value = "5",
         .value_name = "PERCENT",
         .documentation = "The share of one core that a process of SQL uses to make column files. "
                          "While a port of OTLP is open, the default is 50.",
         .minimum = 1,
         .maximum = 100},
        {.name = "sql.memory.bytes",
         .type = KeyType::kBytes,
         .default_value = "1073741824",
         .value_name = "BYTES",
         .documentation =
             "The memory for SQL statements, which the processes of `sql.engines.max` divide; what "
             "does not fit goes to the data folder while they run. The lists and texts that "
             "functions make may take as much again.",
         .minimum = 64 << 20,
         .maximum = std::int64_t{1} << 50},
        {.name = "sql.engines.max",
         .type = KeyType::kInteger,
         .default_value = "8",
         .value_name = "N",
         .documentation =
             "Processes that run SQL statements at a time. Users with the same rights share one. "
             "One is kept for the node's owner and super users.",
         .minimum = 1,
         .maximum = 64},
        {.name = "sql.statements.max",
         .type = KeyType::kInteger,
         .default_value = "16",
         .value_name = "N",
         .documentation =
             "SQL statements that run at a time in one process; others wait. One user's are at "
             "most half of those that other users leave.",
         .minimum = 1,
         .maximum = 1024},
    };
}

/// DLog's own limits on memory and files.
std::vector<ConfigKey> limit_keys() {
    return {
        {.name = "tail.bytes",
         .type = KeyType::kBytes,
         .default_value = "67108864",
         .value_name = "BYTES",
         .documentation = "The newest batches that one core keeps in memory for readers.",
         .minimum = 1 << 20},
        {.name = "open.files.max",
         .type = KeyType::kInteger,
         .default_value = "4096",
         .value_name = "N",
         .documentation = "Segment files that one core keeps open.",
         .minimum = 16,
         .maximum = 1 << 20},
    };
}

/// A key of the broker's table of Kafka settings.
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
    for (auto& more : {listener_keys(), sign_in_keys(), ldap_keys(), cluster_keys(), proof_keys(),
                       sql_keys(), observe_keys(), alert_keys(), limit_keys()}) {
        keys.insert(keys.end(), more.begin(), more.end());
    }
    for (const node::BrokerSetting& setting : node::broker_settings()) {
        // Operators set these on a running node.
        const std::string_view name = setting.definition.name;
        if (name == node::kDrainingSetting || name == node::kFillingSetting) continue;
        // Only one value is possible, or another key says it.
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
        "| key | flag | environment | default | what it does |\n"
        "| --- | --- | --- | --- | --- |\n";
    for (const ConfigKey& key : config_keys()) {
        out += "| " + code(key.name) + " | " + code("--" + flag_name(key.name)) + " | " +
               code(environment_name(key.name)) + " | " + code(key.default_value) + " | " +
               key.documentation + choices_text(key.choices) + " |\n";
    }
    return out;
}

}  // namespace dlog::server
