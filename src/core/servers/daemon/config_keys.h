/// The table of all node settings. Flags, environment variables, validation of the TOML file, the
/// help text and the table in docs/reference/settings.md are all generated from it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace dlog::daemon {

enum class KeyType : std::uint8_t {
    kText,
    kInteger,
    kBytes,  ///< An integer, or a size such as "64MiB".
    kBoolean,
    kChoice,    ///< One of `choices`, separated by '|'.
    kEndpoint,  ///< host:port
    kPlace,     ///< [scheme://]host:port, or `off`
    kList,      ///< Comma-separated values; a repeated flag appends to the list.
};

/// Ten years: the limit of settings that are added to a timestamp.
inline constexpr std::int64_t kPeriodMsMax = std::int64_t{3'650} * 86'400'000;

/// A configuration key. It has Kafka's name if Kafka has the same setting. The flag replaces '.'
/// with '-'. The environment variable is DLOG_ plus the uppercase name, with '_' for '.'.
struct ConfigKey {
    std::string_view name;
    KeyType type = KeyType::kText;
    /// Written as it would be in a flag. Empty means "not set".
    std::string_view default_value;
    /// The placeholder for the value in the help text, such as PATH, HOST:PORT or N.
    std::string_view value_name;
    std::string documentation;
    std::string_view choices = {};
    std::int64_t minimum = 0;
    std::int64_t maximum = INT64_MAX;
    /// True for a Kafka broker setting, which DescribeConfigs reports when it is set.
    bool is_kafka = false;
};

/// Returns all keys in the order of the help text and the documentation: DLog's own settings first,
/// then the Kafka broker settings. The list is built on the first call.
[[nodiscard]] std::span<const ConfigKey> config_keys();

/// The index of the key in `config_keys()`, or -1.
[[nodiscard]] int find_config_key(std::string_view name);

/// "log.retention.hours" -> "log-retention-hours".
[[nodiscard]] std::string flag_name(std::string_view key);
/// "log.retention.hours" -> "DLOG_LOG_RETENTION_HOURS".
[[nodiscard]] std::string environment_name(std::string_view key);

/// Generates the configuration table of docs/reference/settings.md.
[[nodiscard]] std::string config_table_markdown();

}  // namespace dlog::daemon
