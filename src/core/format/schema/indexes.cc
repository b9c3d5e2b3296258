#include "schema/indexes.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/parse_number.h"
#include "base/quotes.h"
#include "base/text.h"
#include "schema/names.h"

namespace dlog::schema {

namespace {

std::optional<IndexColumn> read_index_column(SqlReader& reader) {
    auto name = reader.take_name();
    if (!name) return std::nullopt;
    IndexColumn column{.name = *std::move(name)};
    read_operator_class(reader, column);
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
    if (!reader.take_sign(')') || !read_index_options(reader, index)) return std::nullopt;
    return index;
}

std::expected<void, std::string> check_search_column(const Index& index) {
    const std::string method = "access method \"" + index.kind + "\" does not support ";
    if (index.columns.size() != 1) return std::unexpected(method + "multicolumn indexes");
    if (index.columns[0].is_descending || index.columns[0].has_nulls_first)
        return std::unexpected(method + "ASC/DESC or NULLS FIRST/LAST options");
    return {};
}

std::expected<void, std::string> check_index(const Index& index) {
    const auto reject = [&](const std::string& reason) {
        return std::unexpected("the index " + index.name + ' ' + reason);
    };
    if (index.kind == kHnswIndex) {
        if (const auto read = hnsw_options(index); !read)
            return reject("is not valid: " + read.error());
    } else if (index.kind == kFulltextIndex) {
        if (const auto read = fulltext_analyzer(index); !read)
            return reject("is not valid: " + read.error());
    } else if (index.kind != kBtreeIndex && index.kind != kHashIndex &&
               index.kind != kPropertyIndex) {
        return reject("has unknown kind " + index.kind +
                      ": use btree, hash, property, fulltext or hnsw");
    } else if (!index.options.empty() ||
               std::ranges::any_of(index.columns, [](const IndexColumn& column) {
                   return !column.operator_class.empty();
               })) {
        return reject("cannot have parameters or an operator class");
    }
    if (index.label.empty() && index.kind == kPropertyIndex)
        return reject("needs a label, as in names property User (name)");
    if (!index.label.empty() && index.kind != kPropertyIndex)
        return reject("has a label, but is not a property index");
    if (index.columns.size() > kIndexColumnsMax)
        return reject("has more than " + std::to_string(kIndexColumnsMax) + " columns");
    return {};
}

}  // namespace

std::expected<HnswOptions, std::string> hnsw_options(const Index& index) {
    if (auto checked = check_search_column(index); !checked)
        return std::unexpected(checked.error());
    const auto found = std::ranges::find(kVectorOperatorClasses, index.columns[0].operator_class);
    if (found == std::end(kVectorOperatorClasses))
        return std::unexpected(
            "access method \"hnsw\" needs one of the operator classes vector_l2_ops, "
            "vector_ip_ops, vector_cosine_ops and vector_l1_ops");
    HnswOptions options{.metric = static_cast<VectorMetric>(found - kVectorOperatorClasses)};
    for (const auto& [name, text] : index.options) {
        const bool is_m = name == "m";
        if (!is_m && name != "ef_construction")
            return std::unexpected("unrecognized parameter \"" + name + '"');
        const std::uint32_t value = parse_as<std::uint32_t>(text).value_or(0);
        const auto [least, most] = is_m ? std::pair(2U, 100U) : std::pair(4U, 1000U);
        if (value < least || value > most)
            return std::unexpected("value " + text + " out of bounds for option \"" + name +
                                   "\": valid values are the integers from " +
                                   std::to_string(least) + " to " + std::to_string(most));
        (is_m ? options.m : options.ef_construction) = value;
    }
    if (options.ef_construction < 2 * options.m)
        return std::unexpected("ef_construction must be greater than or equal to 2 * m");
    return options;
}

std::expected<std::string, std::string> fulltext_analyzer(const Index& index) {
    if (auto checked = check_search_column(index); !checked)
        return std::unexpected(checked.error());
    if (!index.columns[0].operator_class.empty())
        return std::unexpected("access method \"fulltext\" has no operator classes");
    std::string analyzer = "simple";
    for (const auto& [name, text] : index.options) {
        if (name != "analyzer") return std::unexpected("unrecognized parameter \"" + name + '"');
        analyzer = lower_ascii(text);
    }
    return analyzer;
}

bool read_index_options(SqlReader& reader, Index& index) {
    SqlReader ahead = reader;
    // Without a parenthesis, the word is the name of the next index.
    if (!ahead.take({"with"}) || !ahead.take_sign('(')) return true;
    reader = ahead;
    do {
        const auto name = reader.take_name();
        if (!name || !reader.take_sign('=')) return false;
        std::string value = reader.take_sign('-') ? "-" : "";
        const SqlToken& token = reader.peek();
        if (reader.is_at_end() || token.kind == SqlToken::Kind::kSign) return false;
        value += token.kind == SqlToken::Kind::kWord ? std::string(token.text) : token.value();
        reader.skip();
        if (!index.options.emplace(lower_ascii(*name), std::move(value)).second) return false;
    } while (reader.take_sign(','));
    return reader.take_sign(')');
}

void read_operator_class(SqlReader& reader, IndexColumn& column) {
    const SqlToken& next = reader.peek();
    if (next.is("asc") || next.is("desc") || next.is("nulls")) return;
    auto name = reader.take_name();
    // pg_dump qualifies the name with the extension's schema.
    if (name && reader.take_sign('.')) name = reader.take_name();
    column.operator_class = lower_ascii(name.value_or(""));
}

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
        if (!column.operator_class.empty()) text += ' ' + quoted_if_needed(column.operator_class);
        if (column.is_descending) text += " DESC";
        if (column.has_nulls_first != column.is_descending)
            text += column.has_nulls_first ? " NULLS FIRST" : " NULLS LAST";
    }
    const std::string label = index.label.empty() ? "" : ' ' + quoted_if_needed(index.label);
    const std::string options = joined(index.options, ", ", [](const auto& option) {
        return quoted_if_needed(option.first) + '=' + in_quotes(option.second, '\'');
    });
    return quoted_if_needed(index.kind) + label + " (" + text + ')' +
           (options.empty() ? "" : " WITH (" + options + ')');
}

std::string indexes_text(const std::vector<Index>& indexes) {
    return joined(indexes, "\n", [](const Index& index) {
        return quoted_if_needed(index.name) + ' ' + index_definition(index);
    });
}

}  // namespace dlog::schema
