#include "wire/settings.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>

#include "base/ascii.h"
#include "base/result.h"
#include "base/trim.h"
#include "wire/output.h"
#include "wire/startup_options.h"

namespace dlog::wire {

namespace {

constexpr std::size_t kValueBytesMax = 1'000;

enum class Rule : std::uint8_t {
    kAny,
    kFixed,
    kBoolean,
    kEncoding,
    kDateStyle,   ///< ISO alone.
    kDuration,    ///< Milliseconds, if no unit says otherwise.
    kIsolation,   ///< All but SERIALIZABLE.
    kSearchPath,  ///< Schemas that are there.
};

struct Parameter {
    std::string_view name;
    std::string_view value;
    /// As clients are told it when it changes; empty: they do not follow it.
    std::string_view reported = "";
    Rule rule = Rule::kAny;
};

constexpr std::array kParameters = {
    Parameter{"application_name", "", "application_name"},
    Parameter{"bytea_output", "hex", "", Rule::kFixed},
    Parameter{"client_encoding", "UTF8", "client_encoding", Rule::kEncoding},
    Parameter{"client_min_messages", "notice"},
    Parameter{"datestyle", "ISO, MDY", "DateStyle", Rule::kDateStyle},
    Parameter{"default_transaction_isolation", "repeatable read", "", Rule::kIsolation},
    Parameter{"default_transaction_read_only", "off", "default_transaction_read_only",
              Rule::kBoolean},
    Parameter{"extra_float_digits", "3"},
    Parameter{"idle_in_transaction_session_timeout", "0", "", Rule::kFixed},
    Parameter{"in_hot_standby", "off", "in_hot_standby", Rule::kFixed},
    Parameter{"integer_datetimes", "on", "integer_datetimes", Rule::kFixed},
    Parameter{"intervalstyle", "postgres", "IntervalStyle", Rule::kFixed},
    Parameter{"is_superuser", "off", "is_superuser", Rule::kFixed},
    Parameter{"jit", "off", "", Rule::kFixed},
    // No statement waits for locks.
    Parameter{"lock_timeout", "0", "", Rule::kDuration},
    Parameter{"max_identifier_length", "63", "", Rule::kFixed},
    Parameter{"max_index_keys", "32", "", Rule::kFixed},
    Parameter{"search_path", "\"$user\", public", "", Rule::kSearchPath},
    Parameter{"server_encoding", "UTF8", "server_encoding", Rule::kFixed},
    Parameter{"server_version", kServerVersion, "server_version", Rule::kFixed},
    Parameter{"server_version_num", "150000", "", Rule::kFixed},
    Parameter{"standard_conforming_strings", "on", "standard_conforming_strings", Rule::kFixed},
    Parameter{"statement_timeout", "0", "", Rule::kDuration},
    Parameter{"synchronous_commit", "on"},
    Parameter{"timezone", "UTC", "TimeZone"},
    Parameter{"transaction_isolation", "repeatable read", "", Rule::kIsolation},
    Parameter{"transaction_read_only", "off", "", Rule::kBoolean},
};

struct Unit {
    std::string_view name;
    double ms;
};
/// From the largest on.
constexpr std::array<Unit, 6> kUnits = {
    {{"d", 86'400'000}, {"h", 3'600'000}, {"min", 60'000}, {"s", 1'000}, {"ms", 1}, {"us", 0.001}}};

const Parameter* find_parameter(std::string_view name) {
    const auto found = std::ranges::find(kParameters, name, &Parameter::name);
    return found == kParameters.end() ? nullptr : &*found;
}

engine::Error refused(std::string message, std::string hint = {}) {
    return {.sqlstate = "22023", .message = std::move(message), .hint = std::move(hint)};
}

engine::Error invalid(const Parameter& parameter, std::string_view value, std::string hint = {}) {
    return refused("invalid value for parameter \"" + std::string(parameter.name) + "\": \"" +
                       std::string(value) + '"',
                   std::move(hint));
}

/// "on" or "off"; nothing for a word that says neither.
std::optional<std::string_view> boolean_in(std::string_view value) {
    const std::string word = lower_ascii(value);
    if (word == "on" || word == "true" || word == "yes" || word == "1") return "on";
    if (word == "off" || word == "false" || word == "no" || word == "0") return "off";
    return std::nullopt;
}

/// "1500", "90 s" or "2h"
std::optional<std::int64_t> parse_ms(std::string_view text) {
    constexpr double kMostMs = INT32_MAX;
    text = trim(text, " ");
    double number = 0;
    const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
    const std::string_view unit =
        trim(text.substr(static_cast<std::size_t>(read.ptr - text.data())), " ");
    const auto* const found =
        std::ranges::find(kUnits, unit.empty() ? std::string_view("ms") : unit, &Unit::name);
    if (read.ec != std::errc() || found == kUnits.end()) return std::nullopt;
    const double ms = std::round(number * found->ms);
    // Also refuses what is no number.
    if (!(ms >= 0 && ms <= kMostMs)) return std::nullopt;
    return static_cast<std::int64_t>(ms);
}

/// In the largest unit that it is a whole number of.
std::string duration_text(std::int64_t ms) {
    if (ms == 0) return "0";
    const auto* const unit = std::ranges::find_if(
        kUnits, [&](const Unit& each) { return ms % static_cast<std::int64_t>(each.ms) == 0; });
    return std::to_string(ms / static_cast<std::int64_t>(unit->ms)) + std::string(unit->name);
}

engine::Result<std::string> checked_isolation(const Parameter& parameter, std::string_view value) {
    constexpr std::array kLevels = {"read uncommitted", "read committed", "repeatable read"};
    const std::string level = lower_ascii(value);
    if (level == "serializable") return unexpected(no_serializable());
    if (std::ranges::find(kLevels, level) != kLevels.end()) return level;
    return unexpected(invalid(parameter, value));
}

/// All topics are in one schema: what would be found in another one must not be looked for there.
engine::Result<std::string> checked_path(std::string_view value) {
    constexpr std::array kSchemas = {"",           "public",  "$user",
                                     "pg_catalog", "pg_temp", "information_schema"};
    std::string path;
    for (std::size_t at = 0; at <= value.size();) {
        const std::size_t end = std::min(value.find(',', at), value.size());
        const std::string_view part = trim(value.substr(at, end - at), " ");
        const bool is_quoted = part.size() > 1 && part.front() == '"' && part.back() == '"';
        const std::string name =
            is_quoted ? std::string(part.substr(1, part.size() - 2)) : lower_ascii(part);
        if (std::ranges::find(kSchemas, name) == kSchemas.end()) {
            return unexpected(engine::Error{.sqlstate = "3F000",
                                            .message = "schema \"" + name + "\" does not exist",
                                            .hint = "All topics are in the schema \"public\"."});
        }
        const bool is_plain = !name.empty() && name[0] != '$';
        path += path.empty() ? "" : ", ";
        path += is_plain ? name : '"' + name + '"';
        at = end + 1;
    }
    return path;
}

/// The value as SHOW tells it.
engine::Result<std::string> checked(const Parameter& parameter, std::string value) {
    switch (parameter.rule) {
        case Rule::kAny:
            if (value.size() <= kValueBytesMax) return value;
            return unexpected(refused("the value is too long", "Use at most 1000 bytes."));
        case Rule::kFixed: {
            const auto boolean = boolean_in(value);
            const bool is_same = equal_ignoring_case(value, parameter.value) ||
                                 (boolean && *boolean == parameter.value);
            if (is_same) return std::string(parameter.value);
            return unexpected(engine::Error{
                .sqlstate = "55P02",
                .message = "parameter \"" + std::string(parameter.name) + "\" cannot be changed"});
        }
        case Rule::kBoolean:
            if (const auto boolean = boolean_in(value)) return std::string(*boolean);
            return unexpected(invalid(parameter, value));
        case Rule::kEncoding:
            if (const auto name = encoding_named(value)) return std::string(*name);
            return unexpected(refused("encoding \"" + value + "\" is not supported", "Use UTF8."));
        case Rule::kDateStyle:
            if (lower_ascii(value).starts_with("iso")) return std::string(parameter.value);
            return unexpected(refused("dates have no style but ISO", "SET datestyle TO ISO"));
        case Rule::kDuration:
            if (const auto ms = parse_ms(value)) return duration_text(*ms);
            return unexpected(invalid(parameter, value, "Units are us, ms, s, min, h and d."));
        case Rule::kIsolation:
            return checked_isolation(parameter, value);
        case Rule::kSearchPath:
            return checked_path(value);
    }
    return value;
}

}  // namespace

std::optional<std::string_view> encoding_named(std::string_view name) {
    std::string plain = lower_ascii(name);
    std::erase_if(plain, [](char c) { return !(c >= 'a' && c <= 'z') && !(c >= '0' && c <= '9'); });
    if (plain == "utf8" || plain == "unicode") return "UTF8";
    // The client takes the bytes as they are.
    if (plain == "sqlascii") return "SQL_ASCII";
    return std::nullopt;
}

engine::Error no_serializable() {
    return {.sqlstate = "0A000",
            .message = "there is no isolation level SERIALIZABLE",
            .hint =
                "REPEATABLE READ is the strongest. Where two transactions read what the other "
                "one changes, have both change a row that they share."};
}

Settings::Settings() {
    for (const Parameter& parameter : kParameters) {
        values_.emplace(parameter.name, parameter.value);
    }
    defaults_ = values_;
}

const std::string* Settings::find(std::string_view name) const {
    const auto found = values_.find(name);
    return found == values_.end() ? nullptr : &found->second;
}

engine::Result<void> Settings::set(std::string_view name, std::string value) {
    const Parameter* const parameter = find_parameter(name);
    if (parameter == nullptr) return {};
    DLOG_TRY_ASSIGN(values_.find(name)->second, checked(*parameter, std::move(value)));
    return {};
}

void Settings::reset_all() {
    values_ = defaults_;
}

Duration Settings::statement_timeout() const {
    return milliseconds(parse_ms(*find("statement_timeout")).value_or(0));
}

engine::Result<void> Settings::apply(std::string_view name, std::string_view value) {
    const std::string known = lower_ascii(name);
    if (find(known) != nullptr) return set(known, std::string(value));
    return unexpected(engine::Error{
        .sqlstate = "42704",
        .message = "unrecognized configuration parameter \"" + std::string(name) + '"'});
}

engine::Result<void> Settings::start(const StartupParameters& parameters) {
    for (const auto& [name, text] : parameters) {
        if (name != "options") continue;
        DLOG_TRY_ASSIGN(const auto options, parse_options(text));
        for (const auto& [option, value] : options) DLOG_TRY(apply(option, value));
    }
    for (const auto& [name, value] : parameters) {
        if (name != "options" && name != "replication") DLOG_TRY(apply(name, value));
    }
    remember();
    return {};
}

void Settings::report(Output& output) {
    // It is called twice for each statement, and few of them change a setting.
    if (reported_ == values_) return;
    for (const Parameter& parameter : kParameters) {
        if (parameter.reported.empty()) continue;
        const std::string& value = values_.find(parameter.name)->second;
        const auto last = reported_.find(parameter.name);
        if (last != reported_.end() && last->second == value) continue;
        output.begin('S');
        output.c_string(parameter.reported);
        output.c_string(value);
        output.end();
    }
    reported_ = values_;
}

}  // namespace dlog::wire
