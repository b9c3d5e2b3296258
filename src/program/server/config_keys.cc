#include "server/config_keys.h"

#include <vector>

#include "base/ascii.h"
#include "node/broker_config.h"
#include "server/security_keys.h"

namespace dlog::server {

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
        {.name = "otlp",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Enables the OpenTelemetry listeners `otlp.grpc` and `otlp.http` for "
                          "traces, metrics and logs."},
        {.name = "otlp.grpc",
         .type = KeyType::kPlace,
         .default_value = "127.0.0.1:4317",
         .value_name = "[SCHEME://]HOST:PORT",
         .documentation = "The OTLP/gRPC listener. Setting it enables the listener even without "
                          "`otlp`. Schemes and authentication work as for `http`."},
        {.name = "otlp.http",
         .type = KeyType::kPlace,
         .default_value = "127.0.0.1:4318",
         .value_name = "[SCHEME://]HOST:PORT",
         .documentation = "The OTLP/HTTP listener. It works like `otlp.grpc`."},
        {.name = "telemetry.label.values.max",
         .type = KeyType::kInteger,
         .default_value = "10000",
         .value_name = "N",
         .documentation = "Maximum distinct values per label of a metric within an hour. Samples "
                          "with further values are dropped, and the sender is notified.",
         .minimum = 1},
        {.name = "telemetry.series.max",
         .type = KeyType::kInteger,
         .default_value = "1000000",
         .value_name = "N",
         .documentation =
             "Maximum number of distinct time series that this node accepts within an hour.",
         .minimum = 1,
         .maximum = 1'000'000'000},
        {.name = "telemetry.clients.bytes.per.second",
         .type = KeyType::kBytes,
         .default_value = "16384",
         .value_name = "BYTES",
         .documentation = "The rate at which this node stores the metrics that Kafka clients push, "
                          "after compression. One principal may use half of it.",
         .minimum = 1},
        {.name = "telemetry.histograms.classic",
         .type = KeyType::kBoolean,
         .default_value = "true",
         .value_name = "true|false",
         .documentation = "Also stores each native or exponential histogram as classic `_bucket`, "
                          "`_sum` and `_count` series."},
        {.name = "telemetry.traces.keep.percent",
         .type = KeyType::kInteger,
         .default_value = "100",
         .value_name = "PERCENT",
         .documentation = "Below 100, tail sampling keeps all traces with an error or a slow span, "
                          "and this percentage of the others.",
         .maximum = 100},
        {.name = "telemetry.traces.slow.ms",
         .type = KeyType::kInteger,
         .default_value = "1000",
         .value_name = "N",
         .documentation = "The duration at which tail sampling treats a span as slow.",
         .maximum = INT32_MAX},
        {.name = "telemetry.traces.wait.ms",
         .type = KeyType::kInteger,
         .default_value = "30000",
         .value_name = "N",
         .documentation =
             "How long tail sampling buffers a span to wait for the rest of its trace.",
         .maximum = 3'600'000},
        {.name = "postgres",
         .type = KeyType::kText,
         .default_value = "127.0.0.1:5432",
         .value_name = "[SCHEME://]HOST:PORT",
         .documentation = "The PostgreSQL listener, or `off`. Clients must authenticate if every "
                          "`listen` listener requires it, if the address is not loopback, or with "
                          "the `sasl://` scheme. `tls://` and `sasl+tls://` require TLS."},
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
        {.name = "postgres.advertise",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "[HOST][:PORT]",
         .documentation =
             "The address at which the SDKs reach the PostgreSQL listener, if it is behind NAT "
             "or a port mapping."},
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

std::vector<ConfigKey> wireguard_keys() {
    return {
        {.name = "wireguard",
         .type = KeyType::kEndpoint,
         .default_value = "",
         .value_name = "HOST:PORT",
         .documentation = "Runs a WireGuard gateway, which peers reach at this UDP address. It "
                          "listens on all interfaces."},
        {.name = "wireguard.address",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "ADDRESS",
         .documentation =
             "The node's IPv4 address in the tunnel. Default: 10.77.0.N for the node ID N."},
        {.name = "wireguard.listen.port",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "PORT",
         .documentation =
             "The local UDP port behind a port mapping; 0 for the port in `wireguard`.",
         .maximum = 65'534},
        {.name = "wireguard.hybrid",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Also accepts peers whose pre-shared key is renewed by ML-KEM-1024."},
        {.name = "wireguard.obfuscation",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation =
             "Obfuscates and pads the tunnel's datagrams. Stock WireGuard then cannot connect."},
        {.name = "wireguard.hop.ports",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "N",
         .documentation = "The number of UDP ports among which peers hop; 0 disables port hopping.",
         .maximum = 16},
        {.name = "wireguard.key.lifetime.ms",
         .type = KeyType::kInteger,
         .default_value = "180000",
         .value_name = "MS",
         .documentation = "A hybrid tunnel closes if its key is not renewed for this time.",
         .minimum = 1'000,
         .maximum = 86'400'000},
        {.name = "wireguard.stale.ms",
         .type = KeyType::kInteger,
         .default_value = "120000",
         .value_name = "MS",
         .documentation =
             "The gateway disconnects all peers if it cannot read their list for this time.",
         .minimum = 4'000,
         .maximum = 86'400'000},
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

std::vector<ConfigKey> backup_keys() {
    return {
        {.name = "backup.url",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "URL",
         .documentation =
             "Enables scheduled backups to this `s3://`, `gs://` or `az://` URL, or to "
             "this directory, which all nodes must share. Give all nodes the same "
             "`backup` settings."},
        {.name = "backup.schedule",
         .type = KeyType::kText,
         .default_value = "6h",
         .value_name = "WHEN",
         .documentation = "The interval between backups, or a cron expression in UTC such as "
                          "`30 2 * * *`."},
        {.name = "backup.keep",
         .type = KeyType::kInteger,
         .default_value = "28",
         .value_name = "N",
         .documentation = "How many complete backups of this cluster are kept.",
         .minimum = 1,
         .maximum = kInt32Max},
        {.name = "backup.retention.ms",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "MS",
         .documentation = "Backups younger than this are kept even if they exceed `backup.keep`.",
         .maximum = kTokenMsMax},
        {.name = "backup.overdue.ms",
         .type = KeyType::kInteger,
         .default_value = "3600000",
         .value_name = "MS",
         .documentation = "A backup is overdue if it is not complete this long after it was due.",
         .minimum = 1,
         .maximum = kTokenMsMax},
        {.name = "backup.timeout.ms",
         .type = KeyType::kInteger,
         .default_value = "1800000",
         .value_name = "MS",
         .documentation = "A backup that makes no progress for this long is killed and retried.",
         .minimum = 1,
         .maximum = kTokenMsMax},
    };
}

// NOLINTNEXTLINE(readability-function-size): a table without logic.
std::vector<ConfigKey> tier_keys() {
    return {
        {.name = "tier.url",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "URL",
         .documentation = "The object store for topics with `remote.storage.enable=true`: a "
                          "`file://`, `s3://`, `gs://` or `az://` URL. Must name the same store on "
                          "all nodes."},
        {.name = "tier.cache.bytes",
         .type = KeyType::kBytes,
         .default_value = "268435456",
         .value_name = "BYTES",
         .documentation = "Memory for records read from the object store, for all cores together.",
         .minimum = 1 << 20},
        {.name = "tier.segment.bytes",
         .type = KeyType::kBytes,
         .default_value = "67108864",
         .value_name = "BYTES",
         .documentation = "A remote segment is uploaded once a partition has this many new bytes.",
         .minimum = 1024,
         .maximum = 1 << 30},
        {.name = "tier.segment.ms",
         .type = KeyType::kInteger,
         .default_value = "600000",
         .value_name = "MS",
         .documentation = "A smaller remote segment is uploaded once its first record is this old.",
         .maximum = kTokenMsMax},
        {.name = "tier.upload.bytes.per.second",
         .type = KeyType::kBytes,
         .default_value = "0",
         .value_name = "BYTES",
         .documentation = "The node's upload bandwidth limit. 0 means no limit."},
        {.name = "tier.delete.delay.ms",
         .type = KeyType::kInteger,
         .default_value = "60000",
         .value_name = "MS",
         .documentation = "How long an expired or replaced remote segment stays in the object "
                          "store, so that ongoing reads can finish.",
         .maximum = kTokenMsMax},
        {.name = "tier.orphan.age.ms",
         .type = KeyType::kInteger,
         .default_value = "86400000",
         .value_name = "MS",
         .documentation = "How long the objects of a failed upload stay in the object store.",
         .minimum = 1,
         .maximum = kTokenMsMax},
        {.name = "tier.verify.replicas",
         .type = KeyType::kChoice,
         .default_value = "all",
         .value_name = "WHICH",
         .documentation = "The replicas that download and check records before dropping them. "
                          "With `leader`, this node's followers check only the index and the size.",
         .choices = "all|leader"},
        {.name = "tier.interval.ms",
         .type = KeyType::kInteger,
         .default_value = "1000",
         .value_name = "MS",
         .documentation = "How often tiered partitions are checked for uploads and retention.",
         .minimum = 1,
         .maximum = 3'600'000},
        {.name = "iceberg.commit.interval.ms",
         .type = KeyType::kInteger,
         .default_value = "60000",
         .value_name = "MS",
         .documentation = "How often new records are added to the Iceberg table of a tiered topic.",
         .minimum = 1,
         .maximum = 86'400'000},
        {.name = "iceberg.snapshot.retention.ms",
         .type = KeyType::kInteger,
         .default_value = "3600000",
         .value_name = "MS",
         .documentation = "How long a snapshot of such a table stays readable after the next one.",
         .minimum = 0,
         .maximum = kTokenMsMax},
    };
}

std::vector<ConfigKey> observe_keys() {
    return {
        {.name = "observe",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Writes the node's own metrics, logs and spans to the topics "
                          "dlog_metrics, dlog_logs and dlog_traces."},
        {.name = "observe.interval.ms",
         .type = KeyType::kInteger,
         .default_value = "15000",
         .value_name = "MS",
         .documentation = "The interval between samples of the node's own metrics.",
         .minimum = 1'000,
         .maximum = 240'000},
        {.name = "observe.traces",
         .type = KeyType::kInteger,
         .default_value = "2",
         .value_name = "N",
         .documentation = "Traces kept per core per second for each kind of request: failed, slow "
                          "and random. Clients can request ten times as many. 0 disables tracing.",
         .maximum = 100},
        {.name = "observe.verification",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Creates the `observe` topics with `verification=true` if they do not "
                          "exist, so that their records have inclusion proofs."},
    };
}

std::vector<ConfigKey> alert_keys() {
    return {
        {.name = "alerts.rules",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "FILE,...",
         .documentation = "Alerting and recording rule files in Prometheus format, or `builtin` "
                          "for DLog's own rules. Reloaded when they change."},
        {.name = "alerts.alertmanager",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "URL,...",
         .documentation = "Alertmanager URLs that alerts are sent to."},
        {.name = "alerts.webhook",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "URL,...",
         .documentation = "Webhook URLs that receive alerts in Alertmanager's format."},
        {.name = "alerts.external.labels",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "NAME=VALUE,...",
         .documentation = "Labels added to every outgoing alert."},
        {.name = "alerts.external.url",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "URL",
         .documentation = "The external URL of the HTTP listener, for links in alerts."},
    };
}

std::vector<ConfigKey> pipeline_keys() {
    return {
        {.name = "functions.slots",
         .type = KeyType::kInteger,
         .default_value = "64",
         .value_name = "N",
         .documentation = "Limits the function processes of this node. Each takes one slot per 8 "
                          "MiB of its module, and a user gets at most half of the available slots.",
         .minimum = 0,
         .maximum = 100'000},
        {.name = "pipelines.per.user.max",
         .type = KeyType::kInteger,
         .default_value = "64",
         .value_name = "N",
         .documentation = "The most functions and triggers of one user that this node runs.",
         .minimum = 0,
         .maximum = 100'000},
        {.name = "webhooks.allowed.hosts",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "HOST[:PORT],...",
         .documentation = "The hosts that the webhooks of triggers may call. *.DOMAIN allows all "
                          "subdomains."},
    };
}

std::vector<ConfigKey> sql_keys() {
    return {
        {.name = "sql.columns.bytes",
         .type = KeyType::kBytes,
         .default_value = "17179869184",
         .value_name = "BYTES",
         .documentation = "Maximum disk space for the column files of each SQL engine process. 0 "
                          "disables them. Files are also evicted when the disk is nearly full.",
         .minimum = 0,
         .maximum = std::int64_t{1} << 60},
        {.name = "sql.columns.cpu.percent",
         .type = KeyType::kInteger,
         .default_value = "5",
         .value_name = "PERCENT",
         .documentation = "The percentage of one CPU that a SQL engine process uses to build "
                          "column files while the node is busy. An idle node builds them at full "
                          "speed. The default is 50 if an OTLP listener is enabled.",
         .minimum = 1,
         .maximum = 100},
        {.name = "sql.memory.bytes",
         .type = KeyType::kBytes,
         .default_value = "1073741824",
         .value_name = "BYTES",
         .documentation = "Memory for SQL statements, divided among the engine processes. Excess "
                          "data spills to the data directory. Lists and strings built by functions "
                          "may use the same amount again. An engine needs at least 256 MiB.",
         .minimum = 64 << 20,
         .maximum = std::int64_t{1} << 50},
        {.name = "sql.memory.overcommit",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Allows `sql.memory.bytes` below 256 MiB. Data then spills earlier, but "
                          "an engine can exceed the limit."},
        {.name = "sql.external.directories",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "DIRS",
         .documentation = "The directories that external tables and COPY may name in `file://` "
                          "URLs, separated by commas. They must not overlap the data directory or "
                          "`tier.url`."},
        {.name = "sql.engines.max",
         .type = KeyType::kInteger,
         .default_value = "8",
         .value_name = "N",
         .documentation = "Maximum number of SQL engine processes. Users with the same privileges "
                          "share one. One is reserved for the node's owner and super users.",
         .minimum = 1,
         .maximum = 64},
        {.name = "sql.tenant.engines.max",
         .type = KeyType::kInteger,
         .default_value = "128",
         .value_name = "N",
         .documentation = "Maximum number of SQL engine processes of all tenants. They count "
                          "neither toward `sql.engines.max` nor toward `sql.memory.bytes`.",
         .minimum = 1,
         .maximum = 4096},
        {.name = "sql.statements.max",
         .type = KeyType::kInteger,
         .default_value = "16",
         .value_name = "N",
         .documentation = "Maximum concurrent SQL statements per engine process; others wait. A "
                          "user gets at most half of the slots that other users leave free.",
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
    for (auto& more :
         {listener_keys(), wireguard_keys(), authentication_keys(), ldap_keys(), cluster_keys(),
          proof_keys(), key_management_keys(), sso_keys(), tier_keys(), backup_keys(), sql_keys(),
          observe_keys(), alert_keys(), pipeline_keys(), limit_keys()}) {
        keys.insert(keys.end(), more.begin(), more.end());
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

}  // namespace dlog::server
