#include "schema/sequence.h"

#include <utility>

#include "base/joined.h"
#include "schema/names.h"
#include "schema/sql_parts.h"

namespace dlog::schema {

namespace {

std::int64_t greatest_of(std::string_view type) {
    return type == "smallint" ? INT16_MAX : type == "integer" ? INT32_MAX : INT64_MAX;
}

bool read_type(SqlReader& reader, SequenceOptions& options) {
    if (reader.take({"smallint"}) || reader.take({"int2"})) options.type = "smallint";
    if (reader.take({"integer"}) || reader.take({"int"}) || reader.take({"int4"}))
        options.type = "integer";
    if (reader.take({"bigint"}) || reader.take({"int8"})) options.type = "bigint";
    return options.type.has_value();
}

bool read_owner(SqlReader& reader, SequenceOptions& options) {
    options.owner_table = "";
    if (reader.take({"none"})) return true;
    std::vector<std::string> parts = take_dotted_names(reader, 2);
    if (parts.size() < 2) return false;
    options.owner_column = std::move(parts.back());
    parts.pop_back();
    options.owner_table = joined(parts, ".");
    return true;
}

/// Returns nothing if no option starts here; otherwise returns whether the option is complete.
std::optional<bool> read_option(SqlReader& reader, SequenceOptions& options) {
    const auto number = [&](auto& into) {
        const auto value = take_integer(reader);
        into = value;
        return value.has_value();
    };
    const auto set = [](auto& into, auto value) {
        into.emplace(value);
        return true;
    };
    if (reader.take({"as"})) return read_type(reader, options);
    if (reader.take({"increment", "by"}) || reader.take({"increment"}))
        return number(options.increment);
    if (reader.take({"start", "with"}) || reader.take({"start"})) return number(options.start);
    if (reader.take({"restart", "with"})) return number(options.restart);
    if (reader.take({"restart"})) return set(options.restart, take_integer(reader));
    if (reader.take({"minvalue"})) return number(options.least);
    if (reader.take({"maxvalue"})) return number(options.most);
    if (reader.take({"cache"})) return number(options.cache);
    if (reader.take({"no", "minvalue"})) return set(options.least, std::nullopt);
    if (reader.take({"no", "maxvalue"})) return set(options.most, std::nullopt);
    if (reader.take({"no", "cycle"})) return set(options.is_cycling, false);
    if (reader.take({"cycle"})) return set(options.is_cycling, true);
    if (reader.take({"owned", "by"})) return read_owner(reader, options);
    if (!reader.take({"sequence", "name"})) return std::nullopt;
    options.name = joined(take_dotted_names(reader), ".");
    return !options.name.empty();
}

/// The error messages are PostgreSQL's.
std::expected<void, std::string> check(const Sequence& sequence) {
    const auto shown = [](const char* name, std::int64_t value) {
        return std::string(name) + " (" + std::to_string(value) + ")";
    };
    const std::string least = shown("MINVALUE", sequence.least);
    const std::string most = shown("MAXVALUE", sequence.most);
    const std::string start = shown("START value", sequence.start);
    const std::string too_wide = " is out of range for sequence data type " + sequence.type;
    if (sequence.increment == 0) return std::unexpected("INCREMENT must not be zero");
    if (sequence.most > greatest_of(sequence.type)) return std::unexpected(most + too_wide);
    if (sequence.least < -greatest_of(sequence.type) - 1) return std::unexpected(least + too_wide);
    if (sequence.least >= sequence.most)
        return std::unexpected(least + " must be less than " + most);
    if (sequence.start < sequence.least)
        return std::unexpected(start + " cannot be less than " + least);
    if (sequence.start > sequence.most)
        return std::unexpected(start + " cannot be greater than " + most);
    if (sequence.cache < 1)
        return std::unexpected(shown("CACHE", sequence.cache) + " must be greater than zero");
    return {};
}

}  // namespace

bool read_sequence_options(SqlReader& reader, SequenceOptions& options) {
    while (const auto is_complete = read_option(reader, options))
        if (!*is_complete) return false;
    return true;
}

std::expected<Sequence, std::string> make_sequence(const SequenceOptions& options,
                                                   const std::optional<Sequence>& before) {
    Sequence made = before.value_or(Sequence());
    // A bound that equals the old type's limit changes to the new type's limit.
    const bool has_type_max = made.most == greatest_of(made.type);
    const bool has_type_least = made.least == -greatest_of(made.type) - 1;
    made.type = options.type.value_or(made.type);
    made.increment = options.increment.value_or(made.increment);
    const bool is_rising = made.increment > 0;
    const std::int64_t greatest = greatest_of(made.type);
    if (has_type_max) made.most = greatest;
    if (has_type_least) made.least = -greatest - 1;
    if (options.most || !before)
        made.most = options.most.value_or(std::nullopt).value_or(is_rising ? greatest : -1);
    if (options.least || !before)
        made.least = options.least.value_or(std::nullopt).value_or(is_rising ? 1 : -greatest - 1);
    if (!before) made.start = is_rising ? made.least : made.most;
    made.start = options.start.value_or(made.start);
    made.cache = options.cache.value_or(made.cache);
    made.is_cycling = options.is_cycling.value_or(made.is_cycling);
    if (options.owner_table) {
        made.owner_table = *options.owner_table;
        made.owner_column = options.owner_column;
    }
    if (auto checked = check(made); !checked) return std::unexpected(std::move(checked).error());
    return made;
}

std::expected<Sequence, std::string> parse_sequence(std::string_view text) {
    SqlReader reader(text);
    SequenceOptions options;
    if (!read_sequence_options(reader, options) || !reader.is_at_end())
        return std::unexpected("expected sequence options, such as START 1 INCREMENT 1");
    return make_sequence(options);
}

std::string sequence_text(const Sequence& sequence) {
    std::string text = "AS " + sequence.type + " START " + std::to_string(sequence.start) +
                       " INCREMENT " + std::to_string(sequence.increment) + " MINVALUE " +
                       std::to_string(sequence.least) + " MAXVALUE " +
                       std::to_string(sequence.most) + " CACHE " + std::to_string(sequence.cache);
    if (sequence.is_cycling) text += " CYCLE";
    if (sequence.owner_table.empty()) return text;
    return text + " OWNED BY public." + quoted_if_needed(sequence.owner_table) + '.' +
           quoted_if_needed(sequence.owner_column);
}

std::optional<std::string> sequence_in(std::string_view default_value) {
    SqlReader reader(default_value);
    if (reader.take({"pg_catalog"})) reader.take_sign('.');
    if (!reader.take({"nextval"}) || !reader.take_sign('(')) return std::nullopt;
    const auto text = take_string(reader);
    while (reader.take_sign(':') || reader.take({"regclass"}) || reader.take({"text"})) {
    }
    if (!text || !reader.take_sign(')') || !reader.is_at_end()) return std::nullopt;
    SqlReader name(*text);
    return take_relation(name);
}

std::vector<std::string> sequences_named_in(std::string_view sql) {
    std::vector<std::string> names;
    for (SqlReader reader(sql); !reader.is_at_end(); reader.skip()) {
        SqlReader call = reader;
        if (!call.take({"nextval"}) || !call.take_sign('(')) continue;
        const std::string text = take_string(call).value_or("");
        SqlReader argument(text);
        if (auto name = take_relation(argument)) names.push_back(*std::move(name));
    }
    return names;
}

}  // namespace dlog::schema
