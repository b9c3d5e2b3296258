#include "schema/indexes.h"

#include <optional>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/text.h"
#include "schema/names.h"

namespace dlog::schema {

namespace {

std::optional<IndexColumn> read_index_column(SqlReader& reader) {
    auto name = reader.take_name();
    if (!name) return std::nullopt;
    IndexColumn column{.name = *std::move(name)};
    read_index_order(reader, column);
    return column;
}

std::optional<Index> read_index(SqlReader& reader) {
    auto name = reader.take_name();
    const auto kind = reader.take_name();
    if (!name || !kind) return std::nullopt;
    Index index{.name = *std::move(name),
                .kind = lower_ascii(*kind),
                .label = reader.take_name().value_or("")};
    if (!reader.take_sign('(')) return std::nullopt;
    do {
        auto column = read_index_column(reader);
        if (!column) return std::nullopt;
        index.columns.push_back(*std::move(column));
    } while (reader.take_sign(','));
    if (!reader.take_sign(')')) return std::nullopt;
    return index;
}

std::expected<void, std::string> check_index(const Index& index) {
    const auto reject = [&](const std::string& reason) {
        return std::unexpected("the index " + index.name + ' ' + reason);
    };
    if (index.kind != kBtreeIndex && index.kind != kHashIndex && index.kind != kPropertyIndex)
        return reject("has unknown kind " + index.kind + ": use btree, hash or property");
    if (index.label.empty() && index.kind == kPropertyIndex)
        return reject("needs a label, as in names property User (name)");
    if (!index.label.empty() && index.kind != kPropertyIndex)
        return reject("has a label, but is not a property index");
    if (index.columns.size() > kIndexColumnsMax)
        return reject("has more than " + std::to_string(kIndexColumnsMax) + " columns");
    return {};
}

}  // namespace

void read_index_order(SqlReader& reader, IndexColumn& column) {
    column.is_descending = !reader.take({"asc"}) && reader.take({"desc"});
    column.has_nulls_first = reader.take({"nulls", "first"}) ||
                             (!reader.take({"nulls", "last"}) && column.is_descending);
}

std::expected<std::vector<Index>, std::string> parse_indexes(std::string_view text) {
    if (!is_utf8(text)) return std::unexpected("the indexes are not valid UTF-8");
    std::vector<Index> indexes;
    std::set<std::string> names;
    for (SqlReader reader(text); !reader.is_at_end();) {
        if (reader.take_sign(';')) continue;
        auto index = read_index(reader);
        if (!index) {
            return std::unexpected("index " + std::to_string(indexes.size() + 1) +
                                   " must be a name, a kind and columns, such as sales_city_idx "
                                   "btree (city, day DESC)");
        }
        if (!names.insert(lower_ascii(index->name)).second)
            return std::unexpected("the index " + index->name + " is declared twice");
        indexes.push_back(*std::move(index));
    }
    return indexes;
}

std::expected<void, std::string> check_indexes(std::string_view text) {
    const auto indexes = parse_indexes(text);
    if (!indexes) return std::unexpected(indexes.error());
    for (const Index& index : *indexes)
        if (auto checked = check_index(index); !checked) return checked;
    return {};
}

std::string index_definition(const Index& index) {
    std::string text;
    for (const IndexColumn& column : index.columns) {
        if (!text.empty()) text += ", ";
        text += quoted_if_needed(column.name);
        if (column.is_descending) text += " DESC";
        if (column.has_nulls_first != column.is_descending)
            text += column.has_nulls_first ? " NULLS FIRST" : " NULLS LAST";
    }
    const std::string label = index.label.empty() ? "" : ' ' + quoted_if_needed(index.label);
    return quoted_if_needed(index.kind) + label + " (" + text + ')';
}

std::string indexes_text(const std::vector<Index>& indexes) {
    return joined(indexes, "\n", [](const Index& index) {
        return quoted_if_needed(index.name) + ' ' + index_definition(index);
    });
}

}  // namespace dlog::schema
