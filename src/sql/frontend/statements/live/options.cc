#include "statements/live/options.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/sql_reader.h"
#include "base/sqlstate.h"
#include "schema/sql_parts.h"

namespace dlog::live {

namespace {

std::unexpected<contract::Error> invalid_option(const std::string& name, const std::string& value,
                                                std::string hint) {
    return contract::fail(sqlstate::kInvalidParameterValue,
                          "invalid value for option " + name + ": " + in_quotes(value, '\''),
                          std::move(hint));
}

std::optional<std::vector<std::string>> parse_key_columns(const std::string& value) {
    const std::string list = '(' + value + ')';
    SqlReader reader(list);
    auto names = schema::take_identifiers(reader);
    if (!names || !reader.is_at_end()) return std::nullopt;
    for (const std::string& name : *names)
        if (std::ranges::count(*names, name) > 1) return std::nullopt;
    return names;
}

contract::Result<Options> take_changefeed_options(NamedValues& given) {
    for (const char* const name : {"on_error", "key", "idle_timeout"})
        if (given.contains(name))
            return invalid_option(name, given.at(name), "A changefeed does not have this option.");
    const auto entry = given.extract("snapshot");
    const std::string mode = entry ? lower_ascii(entry.mapped()) : "initial";
    if (mode != "initial" && mode != "never")
        return invalid_option(entry.key(), entry.mapped(), "Use 'initial' or 'never'.");
    return Options{.is_changefeed = true, .skips_snapshot = mode == "never"};
}

}  // namespace

contract::Result<Options> take_options(NamedValues& given, Options defaults) {
    Options options = std::move(defaults);
    if (const auto entry = given.extract("envelope")) {
        if (lower_ascii(entry.mapped()) != "debezium")
            return invalid_option(entry.key(), entry.mapped(), "Use 'debezium'.");
        return take_changefeed_options(given);
    }
    if (const auto entry = given.extract("on_error")) {
        const std::string action = lower_ascii(entry.mapped());
        if (action != "skip" && action != "stop")
            return invalid_option(entry.key(), entry.mapped(), "Use 'skip' or 'stop'.");
        options.skips_errors = action == "skip";
        options.declares_stop = action == "stop";
    }
    if (const auto entry = given.extract("key")) {
        auto names = parse_key_columns(entry.mapped());
        if (!names)
            return invalid_option(entry.key(), entry.mapped(),
                                  "Name each column once, as in key = 'region, day'.");
        options.key = *std::move(names);
    }
    if (const auto entry = given.extract("idle_timeout")) options.idle_timeout = entry.mapped();
    return options;
}

NamedValues option_values(const Options& options) {
    NamedValues values;
    if (options.is_changefeed) values["envelope"] = "debezium";
    if (options.skips_snapshot) values["snapshot"] = "never";
    if (options.declares_stop) values["on_error"] = "stop";
    if (options.skips_errors) values["on_error"] = "skip";
    if (!options.key.empty()) values["key"] = schema::identifiers_text(options.key);
    if (!options.idle_timeout.empty()) values["idle_timeout"] = options.idle_timeout;
    return values;
}

std::string options_text(const Options& options) {
    std::vector<std::string> parts;
    for (const auto& [name, value] : option_values(options))
        parts.push_back(name + " = " + in_quotes(value, '\''));
    return joined(parts);
}

contract::Result<NamedValues> parse_named_values(std::string_view text) {
    NamedValues values;
    for (SqlReader reader(text); !reader.is_at_end();) {
        const bool is_separated = values.empty() || reader.take_sign(',');
        const auto name = schema::take_identifier(reader);
        const bool has_sign = reader.take_sign('=');
        auto value = schema::take_string(reader);
        if (!value) value = reader.take_name();
        if (!is_separated || !name || !has_sign || !value)
            return contract::fail(sqlstate::kSyntaxError,
                                  "options have the form (name = 'value', ...)");
        values[*name] = *std::move(value);
    }
    return values;
}

}  // namespace dlog::live
