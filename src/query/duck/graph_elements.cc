#include "duck/graph_elements.h"

#include <string_view>

#include "duck/keyed_scan.h"
#include "duck/view_table.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::FlatVector;
using duckdb::idx_t;
using duckdb::LogicalType;

std::optional<idx_t> find_column(KeyedTable& table, const std::string& name,
                                 const LogicalType& type) {
    if (!table.ColumnExists(name) || table.GetColumn(name).Type() != type) return std::nullopt;
    return table.GetColumn(name).Logical().index;
}

std::int64_t number_at(const duckdb::Vector& vector, idx_t row) {
    return FlatVector::GetData<std::int64_t>(vector)[row];
}

std::optional<std::string> text_at(const duckdb::Vector& vector, idx_t row) {
    const std::string_view text = bytes_at(vector, row);
    return text.data() == nullptr ? std::nullopt : std::optional<std::string>(text);
}

std::vector<std::string> labels_at(duckdb::Vector& lists, idx_t row) {
    std::vector<std::string> labels;
    if (FlatVector::IsNull(lists, row)) return labels;
    const auto [first, count] = FlatVector::GetData<duckdb::list_entry_t>(lists)[row];
    for (idx_t i = first; i < first + count; ++i)
        labels.push_back(text_at(duckdb::ListVector::GetEntry(lists), i).value_or("NULL"));
    return labels;
}

/// The columns are id, type, from, to and props.
void add_relationship(DataChunk& rows, idx_t row, const cypher::Hop& hop,
                      std::vector<RelationshipRow>& all) {
    for (const idx_t column : {0, 2, 3})
        if (FlatVector::IsNull(rows.data[column], row)) return;
    const std::string_view type = bytes_at(rows.data[1], row);
    if (!hop.has_type(type)) return;
    all.push_back({.id = number_at(rows.data[0], row),
                   .type = std::string(type),
                   .from = number_at(rows.data[2], row),
                   .to = number_at(rows.data[3], row),
                   .properties = text_at(rows.data[4], row)});
}

bool find_ids(RowLookup& lookup, std::span<const std::int64_t> ids, const RowLookup::Use& use) {
    std::vector<std::string> keys;
    for (const std::int64_t id : ids) keys.push_back(std::to_string(id));
    return lookup.find_keys({keys.begin(), keys.end()}, Making::kAtOnce, use);
}

}  // namespace

std::unique_ptr<GraphElements> GraphElements::open(duckdb::ClientContext& context,
                                                   KeyedTable& table) {
    const auto id = find_column(table, "id", LogicalType::BIGINT);
    const auto labels = find_column(table, "labels", LogicalType::LIST(LogicalType::VARCHAR));
    const auto type = find_column(table, "type", LogicalType::VARCHAR);
    const auto from = find_column(table, "from", LogicalType::BIGINT);
    const auto to = find_column(table, "to", LogicalType::BIGINT);
    const auto properties = find_column(table, "props", LogicalType::JSON());
    if (!id || !labels || !type || !from || !to || !properties) return nullptr;
    if (table.key_columns() != std::vector<std::size_t>{*id}) return nullptr;
    return std::make_unique<GraphElements>(
        open_lookup(context, table, {*id, *labels, *from, *properties}),
        open_lookup(context, table, {*id, *type, *from, *to, *properties}), *from, *to);
}

std::optional<std::vector<NodeRow>> GraphElements::nodes(std::span<const std::int64_t> ids) {
    std::vector<NodeRow> all;
    const bool is_done = find_ids(nodes_, ids, [&](DataChunk& rows, idx_t row) {
        // An element with two ends is a relationship.
        if (!FlatVector::IsNull(rows.data[2], row)) return;
        all.push_back({.id = number_at(rows.data[0], row),
                       .labels = labels_at(rows.data[1], row),
                       .properties = text_at(rows.data[3], row)});
    });
    return is_done ? std::optional(std::move(all)) : std::nullopt;
}

std::optional<std::vector<RelationshipRow>> GraphElements::relationships(
    std::span<const std::int64_t> ids) {
    std::vector<RelationshipRow> all;
    const bool is_done = find_ids(relationships_, ids, [&](DataChunk& rows, idx_t row) {
        add_relationship(rows, row, {}, all);
    });
    return is_done ? std::optional(std::move(all)) : std::nullopt;
}

std::optional<std::vector<RelationshipRow>> GraphElements::follow(
    std::span<const std::int64_t> nodes, const cypher::Hop& hop, std::size_t most) {
    std::vector<std::string_view> values;
    for (const std::int64_t& id : nodes)
        values.emplace_back(reinterpret_cast<const char*>(&id), sizeof(id));
    std::vector<RelationshipRow> all;
    const auto read = [&](idx_t end) {
        return relationships_.find_values(end, values, most, [&](DataChunk& rows, idx_t row) {
            add_relationship(rows, row, hop, all);
        });
    };
    const bool is_done = (hop.direction == cypher::Direction::kLeft || read(from_)) &&
                         (hop.direction == cypher::Direction::kRight || read(to_));
    return is_done ? std::optional(std::move(all)) : std::nullopt;
}

}  // namespace dlog::duck
