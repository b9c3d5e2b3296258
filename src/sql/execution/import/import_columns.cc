#include "import/import_columns.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <string_view>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/sqlstate.h"
#include "base/text.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

using ColumnNames = std::span<const std::string>;

/// These columns hold a record's position and parse error. The target topic assigns its own.
constexpr std::array<std::string_view, 3> kPlaces = {"_partition", "_offset", "_error"};
/// The fields of a record other than its value.
constexpr std::array<std::string_view, 3> kRecordParts = {"_timestamp", "_key", "_headers"};

template <class Range>
std::optional<std::size_t> position_of_name(const Range& names, std::string_view name) {
    const auto found = std::ranges::find_if(
        names, [&](std::string_view each) { return equal_ignoring_case(each, name); });
    if (found == names.end()) return std::nullopt;
    return static_cast<std::size_t>(found - names.begin());
}

bool is_record_column(std::string_view name) {
    return position_of_name(kPlaces, name) || position_of_name(kRecordParts, name) ||
           equal_ignoring_case(name, "_value");
}

/// Other programs use some of these names for data, but only an export of a topic has them all.
bool is_exported_topic(const ImportTarget& target, ColumnNames in_file) {
    const bool is_raw = target.kind == ImportTarget::Kind::kTopicOfRawValues;
    constexpr std::array<std::string_view, 4> kNames = {"_partition", "_offset", "_timestamp",
                                                        "_key"};
    return std::ranges::all_of(kNames, [&](std::string_view name) {
        return position_of_name(in_file, name) ||
               (is_raw && position_of_name(in_file, name.substr(1)));
    });
}

[[noreturn]] void raise_mismatch(std::string message, ColumnNames in_file, std::string hint) {
    raise({.sqlstate = sqlstate::kUndefinedColumn,
           .message = std::move(message),
           .detail = "The file has the columns " + format_column_names(in_file) + ".",
           .hint = std::move(hint)});
}

std::vector<ImportedColumn> by_position(ColumnNames in_table) {
    std::vector<ImportedColumn> columns;
    for (const std::string& name : in_table) columns.push_back({columns.size(), name});
    return columns;
}

std::vector<ImportedColumn> match_listed(ColumnNames listed, ColumnNames in_file,
                                         bool allows_positions) {
    std::vector<ImportedColumn> columns;
    for (const std::string& name : listed) {
        if (position_of_name(listed, name) != columns.size())
            raise(sqlstate::kDuplicateColumn,
                  "column " + in_quotes(name, '"') + " specified more than once");
        if (const auto at = position_of_name(in_file, name)) {
            columns.push_back({*at, name});
            continue;
        }
        if (allows_positions && listed.size() == in_file.size()) return by_position(listed);
        raise_mismatch("the file has no column " + in_quotes(name, '"'), in_file,
                       "List columns that the file has, or exactly as many columns as it has.");
    }
    return columns;
}

[[noreturn]] void raise_unknown(const ImportTarget& target, const std::string& name,
                                ColumnNames in_file) {
    raise_mismatch(
        "table " + in_quotes(target.table, '"') + " has no column " +
            in_quotes(printable(name), '"'),
        in_file,
        target.kind == ImportTarget::Kind::kTopicOfRawValues
            ? "The topic declares no columns. Add them with ALTER TABLE ... ADD COLUMN."
            : "Add it with ALTER TABLE, or list the columns to take: COPY t (a, b) FROM ... "
              "If a CSV file has no header, use --header false (in COPY: HEADER false).");
}

std::vector<ImportedColumn> match_all(const ImportTarget& target, ColumnNames in_file,
                                      bool allows_positions) {
    std::vector<ImportedColumn> columns;
    std::vector<std::string> unknown;
    const bool is_export = is_exported_topic(target, in_file);
    for (std::size_t at = 0; at < in_file.size(); ++at) {
        std::string name = in_file[at];
        if (position_of_name(target.declared, name)) {
            columns.push_back({at, name});
            continue;
        }
        if (position_of_name(target.generated, name)) continue;
        // For a topic without declared columns, SELECT * omits the leading underscores.
        if (target.kind == ImportTarget::Kind::kTopicOfRawValues && !name.starts_with('_'))
            name.insert(0, "_");
        const bool is_part = position_of_name(kRecordParts, name).has_value();
        if (target.kind != ImportTarget::Kind::kRows &&
            (is_part || equal_ignoring_case(name, "_value")))
            columns.push_back({at, name});
        else if (!is_export || (!is_part && !position_of_name(kPlaces, name)))
            unknown.push_back(in_file[at]);
    }
    if (allows_positions && unknown.size() == in_file.size() &&
        in_file.size() == target.declared.size())
        return by_position(target.declared);
    if (!unknown.empty()) raise_unknown(target, unknown.front(), in_file);
    if (columns.empty() && position_of_name(target.generated, in_file.front()))
        raise_mismatch("the file has only generated columns", in_file,
                       "Import the columns from which they are computed.");
    if (columns.empty()) raise_unknown(target, in_file.front(), in_file);
    return columns;
}

}  // namespace

std::string format_column_names(ColumnNames names) {
    constexpr std::size_t kNamesShown = 50;
    std::string text;
    for (const std::string& name : names.first(std::min(names.size(), kNamesShown)))
        text += (text.empty() ? "" : ", ") + printable(name);
    return names.size() > kNamesShown ? text + ", ..." : text;
}

std::vector<std::string> table_column_names(ColumnNames in_file, ColumnNames known) {
    std::vector<std::string> names(in_file.size());
    std::set<std::string> used;
    std::map<std::string, int> next_suffixes;
    const auto take = [&](std::size_t at, const std::string& name) {
        if (names[at].empty() && used.insert(lower_ascii(name)).second) names[at] = name;
    };
    const auto take_known = [&](std::size_t at, const std::string& name) {
        if (std::ranges::find(known, name) != known.end()) take(at, name);
    };
    for (std::size_t at = 0; at < in_file.size(); ++at) take_known(at, in_file[at]);
    for (std::size_t at = 0; at < in_file.size(); ++at) {
        const std::string base = in_file[at].empty() ? "column" + std::to_string(at) : in_file[at];
        if (position_of_name(known, base) || is_record_column(base)) take_known(at, base + "_1");
        for (int& suffix = next_suffixes[lower_ascii(base)]; names[at].empty(); ++suffix) {
            const std::string name = suffix == 0 ? base : base + "_" + std::to_string(suffix);
            const auto position = position_of_name(known, name);
            if (suffix == 0 || !position_of_name(in_file, name))
                take(at, position ? known[*position] : name);
        }
    }
    return names;
}

std::optional<std::string> new_column_name(const ImportTarget& target, ColumnNames in_file,
                                           const std::string& name) {
    if (!target.listed.empty() && !position_of_name(target.listed, name)) return std::nullopt;
    if (!is_record_column(name)) return name;
    if (!target.listed.empty() ||
        (is_exported_topic(target, in_file) && !equal_ignoring_case(name, "_value")))
        return std::nullopt;
    return name + "_1";
}

std::vector<ImportedColumn> match_columns(const ImportTarget& target, ColumnNames in_file,
                                          bool allows_positions) {
    if (in_file.empty()) raise(sqlstate::kUndefinedColumn, "the file has no columns");
    return target.listed.empty() ? match_all(target, in_file, allows_positions)
                                 : match_listed(target.listed, in_file, allows_positions);
}

}  // namespace dlog::duck
