#include "sqlnode/settings.h"

#include <cstdint>

namespace dlog::sqlnode {

// NOLINTNEXTLINE(readability-function-size): a table without logic.
std::vector<daemon::ConfigKey> feature_settings() {
    using daemon::KeyType;
    return {
        {.name = "postgres",
         .type = KeyType::kText,
         .default_value = "127.0.0.1:5432",
         .value_name = "[SCHEME://]HOST:PORT",
         .documentation = "The PostgreSQL listener, or `off`. Clients must authenticate if every "
                          "`listen` listener requires it, if the address is not loopback, or with "
                          "the `sasl://` scheme. `tls://` and `sasl+tls://` require TLS."},
        {.name = "postgres.advertise",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "[HOST][:PORT]",
         .documentation =
             "The address at which the SDKs reach the PostgreSQL listener, if it is behind NAT "
             "or a port mapping."},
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

}  // namespace dlog::sqlnode
