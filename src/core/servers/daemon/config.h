/// A node's configuration: the value and the source of each key in config_keys.h. In order of
/// precedence, the sources are flags, the environment, the file and the defaults.
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dlog::daemon {

/// A user-facing message that explains why a configuration is invalid.
struct ConfigError {
    std::string message;
};

template <class T>
using ConfigResult = std::expected<T, ConfigError>;

enum class ConfigSource : std::uint8_t {
    kDefault,
    kCluster,  ///< The default for a node in a cluster.
    kFile,
    kEnvironment,
    kFlag
};

/// The values of all keys. Looking up a key that is not in the table fails an assertion.
class Config {
  public:
    /// Sets every key to its default.
    Config();

    /// Validates `value` against the key's type and range, and stores it. `origin` identifies where
    /// it was set ("node.toml:3", "--cores", "DLOG_CORES") and prefixes the error message.
    ConfigResult<void> set(std::string_view key, std::string_view value, ConfigSource source,
                           std::string origin);

    [[nodiscard]] const std::string& text(std::string_view key) const;
    [[nodiscard]] std::int64_t integer(std::string_view key) const;
    [[nodiscard]] bool boolean(std::string_view key) const;
    /// False when the key has neither a value nor a default.
    [[nodiscard]] bool is_set(std::string_view key) const;
    [[nodiscard]] ConfigSource source(std::string_view key) const;

    /// Returns a key with this prefix that does not have its default value, or an empty string.
    [[nodiscard]] std::string first_changed(std::string_view prefix) const;

    /// Formats the configuration as TOML, with comments that give the source of each value.
    [[nodiscard]] std::string as_toml() const;

    /// Warnings for the operator about settings that were ignored.
    std::vector<std::string> warnings;

  private:
    struct Value {
        std::string text;
        std::int64_t number = 0;
        ConfigSource source = ConfigSource::kDefault;
        std::string origin;
    };
    [[nodiscard]] const Value& value(std::string_view key) const;
    std::vector<Value> values_;  // parallel to config_keys()
};

/// A name and a value as given on the command line or in the environment.
using NamedValue = std::pair<std::string, std::string>;

/// Builds the configuration from flags (names without the leading dashes), the environment ("NAME",
/// "value") and the file that `config` names in either of them.
[[nodiscard]] ConfigResult<Config> load_config(std::span<const NamedValue> flags,
                                               std::span<const NamedValue> environment);

/// Applies every key in a TOML document. `file_name` is used in error messages.
ConfigResult<void> apply_toml(Config& config, std::string_view text, std::string_view file_name);

/// Parses a size: "64MiB" -> 67108864. Accepts KB, kB, MB, GB and TB (powers of 1000), KiB to TiB,
/// and a bare number.
[[nodiscard]] std::expected<std::int64_t, std::string> parse_bytes(std::string_view text);

}  // namespace dlog::daemon
