#include "daemon/config.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <memory>

#include "base/assert.h"
#include "base/nearest.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/split.h"
#include "base/trim.h"
#include "daemon/config_keys.h"
#include "daemon/feature.h"
#include "daemon/listeners.h"
#include "port/net.h"

namespace dlog::daemon {

namespace {

std::expected<std::int64_t, std::string> parse_integer(std::string_view text) {
    if (const auto number = parse_as<std::int64_t>(text)) return *number;
    return unexpected<std::string>("is not an integer");
}

std::expected<std::int64_t, std::string> parse_boolean(std::string_view text) {
    if (text == "true" || text == "1" || text == "yes" || text == "on") return 1;
    if (text == "false" || text == "0" || text == "no" || text == "off") return 0;
    return unexpected<std::string>("is neither true nor false");
}

std::expected<std::int64_t, std::string> parse_choice(std::string_view text,
                                                      std::string_view choices) {
    std::string_view rest = choices;
    for (std::int64_t index = 0; !rest.empty(); ++index) {
        const std::size_t end = rest.find('|');
        if (rest.substr(0, end) == text) return index;
        rest = end == std::string_view::npos ? std::string_view() : rest.substr(end + 1);
    }
    return unexpected("is not one of " + std::string(choices));
}

std::expected<std::int64_t, std::string> parse_value(const ConfigKey& key, std::string_view text) {
    switch (key.type) {
        case KeyType::kText:
        case KeyType::kList:
            return 0;
        case KeyType::kInteger:
            return parse_integer(text);
        case KeyType::kBytes:
            return parse_bytes(text);
        case KeyType::kBoolean:
            return parse_boolean(text);
        case KeyType::kChoice:
            return parse_choice(text, key.choices);
        case KeyType::kEndpoint: {
            port::Endpoint endpoint;
            if (text.empty() && key.default_value.empty()) return 0;
            if (text == "off") return 0;
            if (!port::parse_endpoint(text, endpoint)) {
                return unexpected<std::string>("is not HOST:PORT");
            }
            return endpoint.port;
        }
        case KeyType::kPlace:
            if (text == "off" || parse_listener(text)) return 0;
            return unexpected<std::string>(
                "must be off or [SCHEME://]HOST:PORT with tcp, tls, sasl or sasl+tls");
    }
    DLOG_UNREACHABLE();
}

[[nodiscard]] bool is_number(const ConfigKey& key) {
    return key.type == KeyType::kInteger || key.type == KeyType::kBytes;
}

std::expected<std::int64_t, std::string> check_value(const ConfigKey& key, std::string_view text) {
    DLOG_TRY_ASSIGN(const std::int64_t number, parse_value(key, text));
    if (is_number(key) && number < key.minimum) {
        return unexpected("is below the minimum of " + std::to_string(key.minimum));
    }
    if (is_number(key) && number > key.maximum) {
        return unexpected("is above the maximum of " + std::to_string(key.maximum));
    }
    return number;
}

std::string toml_string(std::string_view text) {
    std::string out = "\"";
    for (const char c : text) {
        if (c == '"' || c == '\\') out += '\\';
        if (c == '\n') {
            out += "\\n";
        } else {
            out += c;
        }
    }
    return out + '"';
}

std::string_view source_name(ConfigSource source) {
    switch (source) {
        case ConfigSource::kDefault:
            return "default";
        case ConfigSource::kCluster:
            return "default in a cluster";
        case ConfigSource::kFile:
            return "file";
        case ConfigSource::kEnvironment:
            return "environment";
        case ConfigSource::kFlag:
            return "flag";
    }
    DLOG_UNREACHABLE();
}

ConfigResult<std::string> read_whole_file(const std::string& path) {
    struct Closer {
        void operator()(std::FILE* file) const { std::fclose(file); }
    };
    const std::unique_ptr<std::FILE, Closer> file(std::fopen(path.c_str(), "rb"));
    if (file == nullptr) {
        return unexpected(ConfigError{"cannot open the configuration file " + path +
                                      ": check the path given with --config or DLOG_CONFIG"});
    }
    std::string text;
    char chunk[4096];
    constexpr std::size_t kFileBytesMax = 1 << 20;
    for (;;) {
        const std::size_t count = std::fread(chunk, 1, sizeof(chunk), file.get());
        if (count == 0) break;
        text.append(chunk, count);
        if (text.size() > kFileBytesMax) {
            return unexpected(ConfigError{path + " exceeds the 1 MiB limit for configuration"});
        }
    }
    if (std::ferror(file.get()) != 0) {
        return unexpected(ConfigError{"cannot read the configuration file " + path});
    }
    return text;
}

std::vector<std::string> all_flag_names() {
    std::vector<std::string> names;
    for (const ConfigKey& key : config_keys()) names.push_back(flag_name(key.name));
    return names;
}

/// The key whose flag is `flag`, or nullptr.
const ConfigKey* key_of_flag(std::string_view flag) {
    for (const ConfigKey& key : config_keys()) {
        if (flag_name(key.name) == flag) return &key;
    }
    return nullptr;
}

const ConfigKey* key_of_environment(std::string_view name) {
    for (const ConfigKey& key : config_keys()) {
        if (environment_name(key.name) == name) return &key;
    }
    return nullptr;
}

/// Only a warning, because orchestrators set variables such as DLOG_PORT for a service named
/// "dlog".
void warn_of_unknown_variable(Config& config, const std::string& name) {
    std::vector<std::string> names;
    for (const ConfigKey& key : config_keys()) names.push_back(environment_name(key.name));
    std::string message = "the environment variable " + name + " is not a configuration key";
    const std::string_view nearest = nearest_name(name, names);
    if (!nearest.empty()) message += "; did you mean " + std::string(nearest) + "?";
    config.warnings.push_back(std::move(message));
}

ConfigResult<void> apply_environment(Config& config, std::span<const NamedValue> environment) {
    for (const auto& [name, value] : environment) {
        if (!name.starts_with("DLOG_")) continue;
        // These variables belong to the client commands.
        if (name == "DLOG_BOOTSTRAP" || name == "DLOG_PROFILE" || name == "DLOG_PASSWORD") continue;
        const ConfigKey* key = key_of_environment(name);
        if (key == nullptr) {
            warn_of_unknown_variable(config, name);
            continue;
        }
        DLOG_TRY(config.set(key->name, value, ConfigSource::kEnvironment, name));
    }
    return {};
}

ConfigResult<void> apply_flags(Config& config, std::span<const NamedValue> flags) {
    for (const auto& [name, value] : flags) {
        const ConfigKey* key = key_of_flag(name);
        if (key == nullptr) {
            std::string message = "unknown flag --" + name;
            const std::vector<std::string> names = all_flag_names();
            const std::string_view nearest = nearest_name(name, names);
            if (!nearest.empty()) message += "; did you mean --" + std::string(nearest) + "?";
            return unexpected(ConfigError{std::move(message)});
        }
        const bool adds =
            key->type == KeyType::kList && config.source(key->name) == ConfigSource::kFlag;
        DLOG_TRY(config.set(key->name, adds ? config.text(key->name) + "," + value : value,
                            ConfigSource::kFlag, "--" + name));
    }
    return {};
}

}  // namespace

std::expected<std::int64_t, std::string> parse_bytes(std::string_view text) {
    struct Unit {
        std::string_view name;
        std::int64_t factor;
    };
    static constexpr Unit kUnits[] = {
        {"", 1},
        {"B", 1},
        {"kB", 1'000},
        {"KB", 1'000},
        {"MB", 1'000'000},
        {"GB", 1'000'000'000},
        {"TB", 1'000'000'000'000},
        {"KiB", 1 << 10},
        {"MiB", 1 << 20},
        {"GiB", 1 << 30},
        {"TiB", std::int64_t{1} << 40},
    };
    std::int64_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc()) return unexpected<std::string>("is not a number of bytes");
    std::string_view unit(end, static_cast<std::size_t>(text.data() + text.size() - end));
    if (unit.starts_with(' ')) unit.remove_prefix(1);
    for (const Unit& known : kUnits) {
        if (unit != known.name) continue;
        std::int64_t bytes = 0;
        if (__builtin_mul_overflow(number, known.factor, &bytes)) {
            return unexpected<std::string>("is too large");
        }
        return bytes;
    }
    return unexpected<std::string>("has an unknown unit (known: kB MB GB TB KiB MiB GiB TiB)");
}

Config::Config() {
    values_.reserve(config_keys().size());
    for (const ConfigKey& key : config_keys()) {
        Value value{.text = std::string(key.default_value)};
        if (!key.default_value.empty()) {
            const auto number = parse_value(key, key.default_value);
            DLOG_ASSERT(number.has_value(), key.name, key.default_value);
            value.number = *number;
        }
        values_.push_back(std::move(value));
    }
}

ConfigResult<void> Config::set(std::string_view key, std::string_view value, ConfigSource source,
                               std::string origin) {
    const int index = find_config_key(key);
    DLOG_ASSERT(index >= 0, key);
    const ConfigKey& described = config_keys()[static_cast<std::size_t>(index)];
    const auto number = check_value(described, value);
    if (!number) {
        return unexpected(ConfigError{origin + ": the value \"" + std::string(value) + "\" of " +
                                      std::string(key) + " " + number.error()});
    }
    values_[static_cast<std::size_t>(index)] = {.text = std::string(value),
                                                .number = *number,
                                                .source = source,
                                                .origin = std::move(origin)};
    return {};
}

const Config::Value& Config::value(std::string_view key) const {
    const int index = find_config_key(key);
    DLOG_ASSERT(index >= 0, key);
    return values_[static_cast<std::size_t>(index)];
}

const std::string& Config::text(std::string_view key) const {
    return value(key).text;
}
std::int64_t Config::integer(std::string_view key) const {
    return value(key).number;
}
bool Config::boolean(std::string_view key) const {
    return value(key).number != 0;
}
std::string Config::first_changed(std::string_view prefix) const {
    for (const ConfigKey& key : config_keys()) {
        if (key.name.starts_with(prefix) && text(key.name) != key.default_value)
            return std::string(key.name);
    }
    return {};
}

bool Config::is_set(std::string_view key) const {
    return !value(key).text.empty();
}
ConfigSource Config::source(std::string_view key) const {
    return value(key).source;
}

namespace {

/// Quotes a key if another key is its prefix. In TOML, max.connections cannot be both a number and
/// the table that contains per.ip.
std::string toml_key(std::string_view name) {
    for (const ConfigKey& other : config_keys()) {
        if (name.starts_with(std::string(other.name) + ".")) return toml_string(std::string(name));
    }
    return std::string(name);
}

}  // namespace

std::string Config::as_toml() const {
    std::string out;
    for (std::size_t i = 0; i < values_.size(); ++i) {
        const ConfigKey& key = config_keys()[i];
        const Value& value = values_[i];
        if (key.name == "config") continue;  // names the file, so it cannot be set in it
        const bool is_unset = value.text.empty() && value.source == ConfigSource::kDefault;
        std::string line = is_unset ? "# " : "";
        line += toml_key(key.name);
        line += " = ";
        if (is_number(key) && !is_unset) {
            line += std::to_string(value.number);
        } else if (key.type == KeyType::kBoolean) {
            line += value.number != 0 ? "true" : "false";
        } else {
            line += toml_string(value.text);
        }
        line += "  # ";
        line += is_unset ? "not set" : source_name(value.source);
        if (value.source == ConfigSource::kFile) line += " " + value.origin;
        out += line + '\n';
    }
    return out;
}

/// A `cluster.nodes` without addresses is a cluster on this machine. Each node's ports then follow
/// from its id, and equal those of `dlog cluster local`.
ConfigResult<void> place_on_loopback(Config& config) {
    constexpr int kIdMax = 50;
    struct Listener {
        const char* key;
        int first_port;
        int step;
    };
    static constexpr Listener kListeners[] = {{"listen", 9092, 1},
                                              {"postgres", 9392, 1},
                                              {"http", 9644, 1},
                                              {"otlp.grpc", 4317, 2},
                                              {"otlp.http", 4318, 2}};
    const auto address = [](const Listener& listener, std::int64_t id) {
        return "127.0.0.1:" + std::to_string(listener.first_port + (id - 1) * listener.step);
    };
    const std::string ids = config.text("cluster.nodes");
    if (ids.empty() || ids.contains('=')) return {};
    std::string nodes;
    for (const std::string_view text : split_at(ids, ',')) {
        const auto id = parse_integer(trim(text));
        if (!id || *id < 1 || *id > kIdMax) {
            return unexpected(ConfigError{
                "cluster.nodes has \"" + std::string(text) +
                "\", which is not ID=HOST:PORT; a cluster on one machine may instead list only "
                "ids from 1 to 50, such as 1,2,3"});
        }
        nodes += (nodes.empty() ? "" : ",") + std::to_string(*id) + '=' +
                 address({"cluster.nodes", 9192, 1}, *id);
    }
    DLOG_TRY(config.set("cluster.nodes", nodes, config.source("cluster.nodes"), "cluster.nodes"));
    // An id that is not in the list is reported later.
    const std::int64_t self = std::clamp<std::int64_t>(config.integer("node.id"), 1, kIdMax);
    for (const Listener& listener : kListeners) {
        const std::string_view key = listener.key;
        if (find_config_key(key) < 0 || config.source(key) != ConfigSource::kDefault) continue;
        if (key == "listen" && config.is_set("listeners")) continue;
        DLOG_TRY(config.set(key, address(listener, self), ConfigSource::kCluster, "cluster.nodes"));
    }
    return {};
}

/// In a cluster, the replication factors default to three, or to the node count if that is smaller.
ConfigResult<void> replicate_by_default(Config& config) {
    constexpr std::ptrdiff_t kReplicas = 3;
    const std::ptrdiff_t nodes = std::ranges::count(config.text("cluster.nodes"), '=');
    if (nodes == 0) return {};
    const std::string replicas = std::to_string(std::min(nodes, kReplicas));
    for (const char* key : {"default.replication.factor", "offsets.topic.replication.factor",
                            "transaction.state.log.replication.factor"}) {
        if (config.source(key) != ConfigSource::kDefault) continue;
        DLOG_TRY(config.set(key, replicas, ConfigSource::kCluster, "cluster.nodes"));
    }
    return {};
}

ConfigResult<Config> load_config(std::span<const NamedValue> flags,
                                 std::span<const NamedValue> environment) {
    std::string file;
    for (const auto& [name, value] : environment) {
        if (name == "DLOG_CONFIG") file = value;
    }
    for (const auto& [name, value] : flags) {
        if (name == "config") file = value;
    }
    Config config;
    if (!file.empty()) {
        DLOG_TRY_ASSIGN(const std::string text, read_whole_file(file));
        DLOG_TRY(apply_toml(config, text, file));
    }
    DLOG_TRY(apply_environment(config, environment));
    DLOG_TRY(apply_flags(config, flags));
    DLOG_TRY(place_on_loopback(config));
    DLOG_TRY(replicate_by_default(config));
    for (const Feature& feature : features()) {
        if (feature.set_defaults != nullptr) DLOG_TRY(feature.set_defaults(config));
    }
    return config;
}

}  // namespace dlog::daemon
