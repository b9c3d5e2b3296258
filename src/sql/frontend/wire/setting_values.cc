#include "wire/setting_values.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/trim.h"
#include "pgtypes/encoding.h"
#include "pgtypes/fields.h"
#include "wire/settings.h"

namespace dlog::wire {

using pgtypes::SettingInfo;

namespace {

/// Settings fixed at their defaults. Other values would change semantics that the engine cannot
/// vary.
constexpr std::array<std::string_view, 7> kFixed = {"array_nulls",
                                                    "default_with_oids",
                                                    "role",
                                                    "session_replication_role",
                                                    "standard_conforming_strings",
                                                    "timezone_abbreviations",
                                                    "transform_null_equals"};

struct Unit {
    std::string_view name;
    double size;
};
/// Units in descending order of size.
constexpr Unit kTimes[] = {{"d", 86'400e6}, {"h", 3'600e6}, {"min", 60e6},
                           {"s", 1e6},      {"ms", 1e3},    {"us", 1}};
constexpr Unit kSizes[] = {
    {"TB", 0x1p40}, {"GB", 0x1p30}, {"MB", 0x1p20}, {"kB", 0x1p10}, {"B", 1}};

std::span<const Unit> units_of(const SettingInfo& setting) {
    if (setting.unit.empty()) return {};
    if (setting.unit.ends_with('B')) return kSizes;
    return kTimes;
}

/// Returns 0 if the unit is not valid for the setting.
double size_of(const SettingInfo& setting, std::string_view unit) {
    const std::span units = units_of(setting);
    const auto found = std::ranges::find(units, unit, &Unit::name);
    return found == units.end() ? 0 : found->size;
}

double own_unit_size(const SettingInfo& setting) {
    return setting.unit == "8kB" ? 0x1p13 : size_of(setting, setting.unit);
}

contract::Error invalid(const SettingInfo& setting, std::string_view value, std::string hint = {}) {
    return {.sqlstate = sqlstate::kInvalidParameterValue,
            .message = "invalid value for parameter \"" + std::string(setting.name) + "\": \"" +
                       std::string(value) + '"',
            .hint = std::move(hint)};
}

std::string number_text(double number) {
    char text[32];
    return {text,
            std::to_chars(text, text + sizeof(text), number, std::chars_format::general, 6).ptr};
}

/// Normalizes a Boolean to "on" or "off". Returns nullopt for any other value.
std::optional<std::string_view> boolean_in(std::string_view value) {
    const std::string word = lower_ascii(value);
    const auto begins = [&](std::string_view whole) {
        return !word.empty() && whole.starts_with(word);
    };
    if (word == "on" || word == "1" || begins("true") || begins("yes")) return "on";
    if (word == "off" || word == "of" || word == "0" || begins("false") || begins("no"))
        return "off";
    return std::nullopt;
}

/// Parses a number with an optional unit, such as "1500", "90 s" or "4MB".
contract::Result<std::string> checked_number(const SettingInfo& setting, std::string_view value) {
    const std::string_view text = trim(value, " +");
    double number = 0;
    const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
    const std::string_view unit = trim({read.ptr, text.data() + text.size()}, " ");
    if (read.ec != std::errc() || std::isnan(number)) return unexpected(invalid(setting, value));
    if (!unit.empty()) {
        if (size_of(setting, unit) == 0) {
            std::string hint;
            for (const Unit& each : units_of(setting)) {
                hint += (hint.empty() ? "Valid units are " : ", ") + std::string(each.name);
            }
            return unexpected(invalid(setting, value, hint.empty() ? hint : hint + '.'));
        }
        number *= size_of(setting, unit) / own_unit_size(setting);
    }
    const bool is_integer = setting.type == "integer";
    if (is_integer) number = std::round(number);
    if (number < pgtypes::number_in<double>(setting.least) ||
        number > pgtypes::number_in<double>(setting.most)) {
        return contract::fail(sqlstate::kInvalidParameterValue,
                              std::string(value) + " is outside the valid range for parameter \"" +
                                  std::string(setting.name) + "\" (" + std::string(setting.least) +
                                  " .. " + std::string(setting.most) + ')');
    }
    return is_integer ? std::to_string(static_cast<std::int64_t>(number)) : number_text(number);
}

contract::Result<std::string> checked_choice(const SettingInfo& setting, std::string_view value) {
    const std::string word = lower_ascii(value);
    const std::vector<std::string> choices = setting.row().choices;
    const auto has = [&](std::string_view choice) {
        return std::ranges::find(choices, choice) != choices.end();
    };
    for (const std::string& choice : choices) {
        if (equal_ignoring_case(choice, word)) return choice;
    }
    // PostgreSQL also accepts Boolean spellings for such enum settings, although it does not list
    // them.
    if (const auto boolean = boolean_in(word); boolean && has(*boolean))
        return std::string(*boolean);
    if (has("debug2") && word == "debug") return "debug2";
    if (has("debug2") && (word == "info" || word == "fatal" || word == "panic")) return word;
    return unexpected(
        invalid(setting, value, "Available values: " + std::string(setting.choices) + '.'));
}

/// Splits a comma-separated list, and lowercases unquoted names.
std::vector<std::string> names_in(std::string_view list) {
    std::vector<std::string> names;
    pgtypes::Scanner scanner(list);
    do {
        const std::string_view part =
            trim(scanner.take_while([](char c) { return c != ','; }), " ");
        const bool is_quoted = part.size() > 1 && part.front() == '"' && part.back() == '"';
        names.push_back(is_quoted ? std::string(part.substr(1, part.size() - 2))
                                  : lower_ascii(part));
    } while (scanner.take(','));
    return names;
}

contract::Result<std::string> checked_date_style(const SettingInfo& setting, std::string_view value,
                                                 std::string_view present) {
    std::string_view style = present.substr(0, present.find(','));
    std::string_view order;
    for (const std::string& word : names_in(value)) {
        if (word == "iso" || word == "sql" || word == "postgres" || word == "german") {
            style = word == "iso"    ? "ISO"
                    : word == "sql"  ? "SQL"
                    : word[0] == 'p' ? "Postgres"
                                     : "German";
            if (word == "german" && order.empty()) order = "DMY";
        } else if (word == "ymd") {
            order = "YMD";
        } else if (word == "dmy" || word.starts_with("euro")) {
            order = "DMY";
        } else if (word == "mdy" || word == "us" || word.starts_with("noneuro")) {
            order = "MDY";
        } else {
            return unexpected(invalid(setting, value));
        }
    }
    if (order.empty()) order = present.substr(present.rfind(' ') + 1);
    return std::string(style) + ", " + std::string(order);
}

/// As in PostgreSQL, a path may name schemas that do not exist.
std::string normalized_path(std::string_view value) {
    std::string path;
    if (value.empty()) return path;
    for (const std::string& name : names_in(value)) {
        const bool is_plain =
            !name.empty() &&
            name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string::npos;
        path += path.empty() ? "" : ", ";
        path += is_plain ? name : in_quotes(name, '"');
    }
    return path;
}

contract::Result<std::string> checked_by_type(const SettingInfo& setting, std::string_view value,
                                              std::string_view present) {
    if (setting.type == "bool") {
        if (const auto boolean = boolean_in(value)) return std::string(*boolean);
        return contract::fail(
            sqlstate::kInvalidParameterValue,
            "parameter \"" + std::string(setting.name) + "\" requires a Boolean value");
    }
    if (setting.type == "enum") return checked_choice(setting, value);
    if (setting.type != "string") return checked_number(setting, value);
    if (setting.name == "DateStyle") return checked_date_style(setting, value, present);
    if (setting.name == "search_path") return normalized_path(value);
    if (setting.name != "client_encoding") return std::string(value);
    if (const auto encoding = pgtypes::encoding_named(value))
        return std::string(name_of(*encoding));
    return unexpected(invalid(setting, value, "Use UTF8, LATIN1, LATIN9, WIN1252 or SQL_ASCII."));
}

}  // namespace

contract::Result<std::string> checked_value(const SettingInfo& setting, std::string_view value,
                                            std::string_view present) {
    DLOG_TRY_ASSIGN(std::string checked, checked_by_type(setting, value, present));
    const bool is_fixed = std::ranges::find(kFixed, setting.name) != kFixed.end();
    // PostgreSQL gives `timezone_abbreviations` its value after it has started.
    const std::string_view fixed = setting.value.empty() ? "Default" : setting.value;
    if (!is_fixed || checked == setting.value || equal_ignoring_case(checked, fixed))
        return checked;
    return contract::fail(sqlstate::kCantChangeRuntimeParam,
                          "parameter \"" + std::string(setting.name) + "\" cannot be changed",
                          "It is always " + std::string(fixed) + " here.");
}

std::string shown_value(const SettingInfo& setting, std::string_view value) {
    const double number = setting.unit.empty() ? 0 : pgtypes::number_in<double>(value).value_or(0);
    if (number <= 0) return std::string(value);
    const double amount = number * own_unit_size(setting);
    for (const Unit& unit : units_of(setting)) {
        if (std::fmod(amount, unit.size) != 0) continue;
        return std::to_string(static_cast<std::int64_t>(amount / unit.size)) +
               std::string(unit.name);
    }
    return std::string(value) + std::string(setting.unit);
}

}  // namespace dlog::wire
