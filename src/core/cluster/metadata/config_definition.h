/// The definition of a setting (type, default, limits, description), and the validation and parsing
/// of its value. The tables of topic and broker settings consist of these definitions.
#pragma once

#include <cstdint>
#include <expected>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::metadata {

/// Setting values by name, as strings. Ordered, so that everything derived from it is
/// deterministic.
using ConfigMap = std::map<std::string, std::string, std::less<>>;

/// The values match the config_type field of DescribeConfigs.
enum class ConfigType : std::uint8_t {
    kBoolean = 1,
    kString = 2,
    kInt = 3,
    kLong = 5,
    kDouble = 6,
    kList = 7,
};

struct ConfigDefinition {
    std::string_view name;
    ConfigType type = ConfigType::kString;
    std::string_view default_value;
    std::string_view documentation;
    /// Inclusive limits for numeric settings.
    std::int64_t minimum = std::numeric_limits<std::int64_t>::min();
    std::int64_t maximum = std::numeric_limits<std::int64_t>::max();
    /// For strings and lists: the allowed values, as "a|b|c". Empty allows any value.
    std::string_view allowed = {};
    /// Values that Kafka accepts but DLog rejects: "value=reason" for one value, or "*=reason" for
    /// every number outside the limits.
    std::string_view refused = {};
};

/// The source of a value. The numbers match the config_source field of DescribeConfigs.
enum class ConfigSource : std::uint8_t {
    kTopic = 1,
    kDynamicBroker = 2,
    kDynamicDefaultBroker = 3,
    kStaticBroker = 4,
    kDefault = 5,
    kClientMetrics = 7,
    kGroup = 8,
};

/// One source of a setting's value, which a source of higher precedence may override.
struct DescribedSynonym {
    std::string name;
    std::string value;
    ConfigSource source = ConfigSource::kDefault;

    bool operator==(const DescribedSynonym&) const = default;
};

/// The settings of one node, by source (KIP-226). Earlier members take precedence.
struct BrokerConfigs {
    ConfigMap own;         ///< Set dynamically for this node.
    ConfigMap every_node;  ///< Set dynamically for all nodes.
    ConfigMap at_start;    ///< Set by file, environment or flags.

    [[nodiscard]] ConfigMap effective() const;
    /// Returns every source that sets `name`, in order of precedence.
    [[nodiscard]] std::vector<DescribedSynonym> places_of(std::string_view name) const;
};

/// A setting of a node.
struct BrokerSetting {
    ConfigDefinition definition;
    /// False for a synonym such as log.retention.ms that has no value until it is set.
    bool has_default = true;
    /// May change while the node runs.
    bool is_dynamic = false;
};

/// Returns null if no setting has this name.
[[nodiscard]] const BrokerSetting* find_setting(std::span<const BrokerSetting> settings,
                                                std::string_view name);

/// Returns an error message if `definition` does not allow `value`.
[[nodiscard]] std::expected<void, std::string> check_config(const ConfigDefinition& definition,
                                                            std::string_view value);

/// Parsers for setting values. Surrounding whitespace is ignored, as in Kafka.
[[nodiscard]] std::optional<std::int64_t> parse_integer(std::string_view text);
[[nodiscard]] std::optional<bool> parse_boolean(std::string_view text);
[[nodiscard]] std::optional<double> parse_number(std::string_view text);

}  // namespace dlog::metadata
