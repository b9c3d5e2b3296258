#include "contract/import_command.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/parse_number.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sql_reader.h"
#include "base/sqlstate.h"

namespace dlog::contract {
namespace {

// The names are in the order of their enumerations. FORMAT csv is PostgreSQL's.
constexpr std::array<std::string_view, 5> kImportFormats = {"auto", "csv_auto", "json", "parquet",
                                                            "arrow"};
constexpr std::array<std::string_view, 4> kDateOrders = {"auto", "iso", "dmy", "mdy"};
constexpr std::array<std::string_view, 3> kCreateModes = {"false", "true", "always"};
constexpr std::array<std::string_view, 2> kTruthValues = {"false", "true"};

std::unexpected<Error> invalid_import_option(std::string_view name, std::string_view expected) {
    return fail(sqlstate::kInvalidParameterValue,
                "the import option " + std::string(name) + " must be " + std::string(expected));
}

template <class Choice>
Result<void> choose(Choice& choice, std::span<const std::string_view> choices,
                    std::string_view name, std::string_view value) {
    const auto found = std::ranges::find(choices, lower_ascii(value));
    if (found == choices.end()) return invalid_import_option(name, "one of " + joined(choices));
    choice = static_cast<Choice>(found - choices.begin());
    return {};
}

bool names_import_format(SqlReader options) {
    for (; !options.is_at_end(); options.skip()) {
        SqlReader ahead = options;
        if (ahead.take({"format"}) && std::ranges::count(kImportFormats, ahead.peek().value()) > 0)
            return true;
    }
    return false;
}

std::unexpected<Error> import_syntax_error(const SqlReader& reader) {
    return fail(sqlstate::kSyntaxError,
                "syntax error at or near " + in_quotes(reader.peek().text, '"'));
}

Result<void> read_import_list(SqlReader& reader, std::vector<std::string>& list) {
    if (!reader.take_sign('(')) return import_syntax_error(reader);
    do {
        if (reader.is_at_end() || reader.peek().kind == SqlToken::Kind::kSign)
            return import_syntax_error(reader);
        list.push_back(reader.peek().value());
        reader.skip();
    } while (reader.take_sign(','));
    if (!reader.take_sign(')')) return import_syntax_error(reader);
    return {};
}

Result<void> read_import_option(SqlReader& reader, ImportCommand& command) {
    if (reader.take({"key"})) return read_import_list(reader, command.key);
    if (reader.take({"types"})) return read_import_list(reader, command.types);
    if (reader.take({"names"})) return read_import_list(reader, command.names);
    if (reader.peek().kind != SqlToken::Kind::kWord) return import_syntax_error(reader);
    const std::string name = reader.peek().value();
    reader.skip();
    if (reader.peek().kind == SqlToken::Kind::kSign) return command.set(name, "true");
    const std::string value = reader.peek().value();
    reader.skip();
    return command.set(name, value);
}

/// Splits at commas. As in CSV, a name in double quotes may contain commas and doubled quotes.
void add_key_columns(std::string_view list, std::vector<std::string>& key) {
    if (!list.empty()) key.emplace_back();
    bool is_quoted = false;
    for (std::size_t i = 0; i < list.size(); ++i) {
        if (is_quoted && list.substr(i).starts_with("\"\"")) {
            key.back() += list[++i];
        } else if (list[i] == '"' && (is_quoted || key.back().empty())) {
            is_quoted = !is_quoted;
        } else if (list[i] == ',' && !is_quoted) {
            key.emplace_back();
        } else {
            key.back() += list[i];
        }
    }
}

/// The engine embeds each type in `CAST(NULL AS ...)` to check it, so it must not close the CAST.
bool are_single_types(const std::vector<std::string>& pairs) {
    for (std::size_t i = 1; i < pairs.size(); i += 2) {
        int depth = 0;
        for (SqlReader reader(pairs[i]); !reader.is_at_end(); reader.skip()) {
            if (reader.peek().is_sign('(')) ++depth;
            if (reader.peek().is_sign(')') && --depth < 0) return false;
        }
    }
    return true;
}

/// Returns the text of the tokens before FROM or `stop`.
std::string take_import_target(SqlReader& reader, char stop) {
    const char* const begin = reader.peek().text.data();
    const char* end = begin;
    for (; !reader.is_at_end() && !reader.peek().is("from") && !reader.peek().is_sign(stop);
         reader.skip())
        end = reader.peek().text.data() + reader.peek().text.size();
    return {begin, end};
}

}  // namespace

Result<void> ImportCommand::set(std::string_view name, const std::string& value) {
    if (name == "format")
        return choose(format, kImportFormats, name, value == "csv" ? "csv_auto" : value);
    if (name == "create") return choose(create, kCreateModes, name, value);
    if (name == "dry_run") return choose(is_dry_run, kTruthValues, name, value);
    if (name == "rejects") return choose(keeps_rejects, kTruthValues, name, value);
    if (name == "header") return choose(has_header.emplace(), kTruthValues, name, value);
    if (name == "date_order") return choose(date_order, kDateOrders, name, value);
    if (name == "sample") {
        if (!parse_into(value == "all" ? "0" : value, sample_rows))
            return invalid_import_option(name, "a number of rows, or all");
    } else if (name == "delimiter") {
        if (value != "\\t" && (value.size() != 1 || value.find_first_of("\"\r\n") == 0))
            return invalid_import_option(name, "one character, and no quote or line break");
        delimiter = value.size() == 1 ? value[0] : '\t';
    } else if (name == "key") {
        add_key_columns(value, key);
    } else if (name == "path") {
        path = value;
    } else if (name == "null") {
        null = value;
    } else {
        return fail(sqlstate::kInvalidParameterValue,
                    "unknown import option " + in_quotes(name, '"'),
                    "See docs/guides/sql/import-files.md.");
    }
    return {};
}

std::string ImportCommand::text() const {
    const auto quoted = [](std::string_view value) { return in_quotes(value, '\''); };
    std::string all = "COPY " + table + " " + columns + " FROM STDIN (FORMAT " +
                      std::string(kImportFormats[std::to_underlying(format)]);
    const auto add = [&](bool is_set, const char* name, std::string_view value) {
        if (is_set) all += std::string(", ") + name + " " + quoted(value);
    };
    add(create != Create::kNever, "CREATE", kCreateModes[std::to_underlying(create)]);
    add(is_dry_run, "DRY_RUN", "true");
    add(keeps_rejects, "REJECTS", "true");
    add(sample_rows != kSampleRows, "SAMPLE", std::to_string(sample_rows));
    add(!path.empty(), "PATH", path);
    add(delimiter.has_value(), "DELIMITER", std::string(1, delimiter.value_or(',')));
    add(has_header.has_value(), "HEADER", has_header == true ? "true" : "false");
    add(null.has_value(), "NULL", null.value_or(""));
    add(date_order != DateOrder::kAuto, "DATE_ORDER", kDateOrders[std::to_underlying(date_order)]);
    if (!key.empty()) all += ", KEY (" + joined(key, ", ", quoted) + ")";
    if (!types.empty()) all += ", TYPES (" + joined(types, ", ", quoted) + ")";
    if (!names.empty()) all += ", NAMES (" + joined(names, ", ", quoted) + ")";
    return all + ")";
}

Result<std::optional<ImportCommand>> parse_import(std::string_view text) {
    SqlReader reader(text);
    if (!reader.take({"copy"})) return std::nullopt;
    ImportCommand command{.table = take_import_target(reader, '(')};
    command.columns = take_import_target(reader, ';');
    if (command.table.empty() || !reader.take({"from", "stdin"}) || !names_import_format(reader))
        return std::nullopt;
    reader.take({"with"});
    if (!reader.take_sign('(')) return import_syntax_error(reader);
    do {
        DLOG_TRY(read_import_option(reader, command));
    } while (reader.take_sign(','));
    if (!reader.take_sign(')')) return import_syntax_error(reader);
    reader.take_sign(';');
    if (!reader.is_at_end()) return import_syntax_error(reader);
    if (command.types.size() % 2 != 0 || !are_single_types(command.types))
        return invalid_import_option("types", "pairs of a column and a type");
    return command;
}

}  // namespace dlog::contract
