#include "graphs/engine/graph_elements.h"

#include <algorithm>
#include <string_view>

#include "graphs/cypher/json.h"
#include "operators/keyed_scan.h"
#include "rowstore/store_table.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::FlatVector;
using duckdb::idx_t;
using duckdb::LogicalType;

/// Each statement decodes the whole write set, and each lookup passes over it.
constexpr std::size_t kOwnElementsMax = 10'000;

std::optional<idx_t> find_typed_column(KeyedTable& table, const std::string& name,
                                       const LogicalType& type) {
    if (!table.ColumnExists(name) || table.GetColumn(name).Type() != type) return std::nullopt;
    return table.GetColumn(name).Logical().index;
}

std::int64_t number_at(const duckdb::Vector& vector, idx_t row) {
    return FlatVector::GetData<std::int64_t>(vector)[row];
}

std::optional<std::string> optional_text_at(const duckdb::Vector& vector, idx_t row) {
    const std::string_view text = bytes_at(vector, row);
    return text.data() == nullptr ? std::nullopt : std::optional<std::string>(text);
}

std::vector<std::string> labels_at(duckdb::Vector& lists, idx_t row) {
    std::vector<std::string> labels;
    if (FlatVector::IsNull(lists, row)) return labels;
    const auto [first, count] = FlatVector::GetData<duckdb::list_entry_t>(lists)[row];
    for (idx_t i = first; i < first + count; ++i)
        labels.push_back(optional_text_at(duckdb::ListVector::GetEntry(lists), i).value_or("NULL"));
    return labels;
}

/// Returns the ids in the byte representation of `bytes_at`.
std::vector<std::string_view> bytes_of(std::span<const std::int64_t> ids) {
    std::vector<std::string_view> values;
    for (const std::int64_t& id : ids)
        values.emplace_back(reinterpret_cast<const char*>(&id), sizeof(id));
    return values;
}

void add_node(DataChunk& rows, idx_t row, cypher::Parts parts, std::vector<NodeRow>& all) {
    // Skip relationships, which are the elements with a start node.
    if (FlatVector::IsNull(rows.data[0], row) || !FlatVector::IsNull(rows.data[1], row)) return;
    NodeRow& node = all.emplace_back(NodeRow{.id = number_at(rows.data[0], row)});
    if (parts.labels) node.labels = labels_at(rows.data[2], row);
    if (parts.properties) node.properties = optional_text_at(rows.data[parts.labels ? 3 : 2], row);
}

/// The columns of `rows` are id, from, to, type and, if the hop needs them, the properties.
void add_relationship(DataChunk& rows, idx_t row, const cypher::Hop& hop,
                      std::vector<RelationshipRow>& all) {
    for (const idx_t number : {0, 1, 2})
        if (FlatVector::IsNull(rows.data[number], row)) return;
    const std::string_view type = bytes_at(rows.data[3], row);
    if (!hop.has_type(type)) return;
    all.push_back({.id = number_at(rows.data[0], row),
                   .type = std::string(type),
                   .from = number_at(rows.data[1], row),
                   .to = number_at(rows.data[2], row)});
    if (hop.has_properties) all.back().properties = optional_text_at(rows.data[4], row);
}

/// Calls `use` for each of the rows whose `end` is one of the ids.
template <class Row, class Use>
void for_each_with_id(const std::vector<Row>& rows, std::int64_t Row::* end,
                      std::span<const std::int64_t> ids, const Use& use) {
    if (rows.empty()) return;
    std::vector<std::int64_t> sorted(ids.begin(), ids.end());
    std::ranges::sort(sorted);
    for (const Row& row : rows)
        if (std::ranges::binary_search(sorted, row.*end)) use(row);
}

/// Returns the sort key of a property's value, or "" if it has none. Equal values have equal keys.
std::string property_key(JsonReader& reader, std::string_view properties, std::string_view name) {
    if (properties.empty()) return {};
    duckdb_yyjson::yyjson_read_err error{};
    const JsonDocument document = reader.read(properties, error);
    const auto* const found = stored_property(document, name);
    if (found == nullptr) return {};
    const auto value = cypher::decode_property(JsonText(found).view());
    return value ? cypher::sort_key(*value) : std::string();
}

}  // namespace

const duckdb_yyjson::yyjson_val* stored_property(const JsonDocument& properties,
                                                 std::string_view name) {
    if (!properties) return nullptr;
    auto* const root = duckdb_yyjson::yyjson_doc_get_root(properties.get());
    auto* found = duckdb_yyjson::yyjson_obj_getn(root, name.data(), name.size());
    // Other producers do not escape a leading `~` by doubling it, as `stored_name` does.
    if (found == nullptr && name.starts_with("~~"))
        found = duckdb_yyjson::yyjson_obj_getn(root, name.data() + 1, name.size() - 1);
    return duckdb_yyjson::yyjson_is_null(found) ? nullptr : found;
}

std::unique_ptr<GraphElements> GraphElements::open(duckdb::ClientContext& context,
                                                   KeyedTable& table,
                                                   const std::optional<PointInTime>& at) {
    const auto id = find_typed_column(table, "id", LogicalType::BIGINT);
    const auto labels = find_typed_column(table, "labels", LogicalType::LIST(LogicalType::VARCHAR));
    const auto type = find_typed_column(table, "type", LogicalType::VARCHAR);
    const auto from = find_typed_column(table, "from", LogicalType::BIGINT);
    const auto to = find_typed_column(table, "to", LogicalType::BIGINT);
    const auto properties = find_typed_column(table, "props", LogicalType::JSON());
    if (!id || !labels || !type || !from || !to || !properties) return nullptr;
    if (table.key_columns() != std::vector<std::size_t>{*id}) return nullptr;
    std::span<const RowChange> changes;
    if (!at) changes = LogTransaction::of(context, table.catalog).changes(table.topic()).all();
    if (changes.size() > kOwnElementsMax) return nullptr;
    std::unique_ptr<GraphElements> elements(
        new GraphElements(context, table, {*id, *labels, *type, *from, *to, *properties}, at));
    if (!changes.empty()) elements->read_changes(changes);
    return elements;
}

void GraphElements::read_changes(std::span<const RowChange> changes) {
    KeyedRows decoded(context_, table_,
                      std::min<std::size_t>(changes.size(), STANDARD_VECTOR_SIZE));
    const auto select = [&](DataChunk& part, const duckdb::vector<idx_t>& columns) {
        for (const idx_t column : columns) part.data.emplace_back(decoded.chunk().data[column]);
    };
    for (; !changes.empty(); changes = changes.subspan(decoded.chunk().size())) {
        decoded.clear();
        for (const RowChange& change : changes) {
            if (decoded.is_full()) break;
            contract::Record record{.offset = change.expected, .key = change.key};
            if (change.value) record.value = *change.value;
            decoded.add(record, change.misplaced);
        }
        DataChunk nodes;
        DataChunk links;
        select(nodes, {columns_.id, columns_.from, columns_.labels, columns_.properties});
        select(links,
               {columns_.id, columns_.from, columns_.to, columns_.type, columns_.properties});
        for (idx_t row = 0; row < decoded.chunk().size(); ++row) {
            if (FlatVector::IsNull(nodes.data[0], row)) continue;
            changed_ids_.insert(number_at(nodes.data[0], row));
            if (!changes[row].value) continue;
            add_node(nodes, row, cypher::kAllParts, own_nodes_);
            add_relationship(links, row, {}, own_relationships_);
        }
    }
}

bool GraphElements::is_changed(DataChunk& rows, idx_t row) const {
    return !changed_ids_.empty() && !FlatVector::IsNull(rows.data[0], row) &&
           changed_ids_.contains(number_at(rows.data[0], row));
}

RowLookup& GraphElements::lookup_of(std::vector<idx_t> columns) {
    if (const auto known = lookups_.find(columns); known != lookups_.end()) return known->second;
    RowLookup lookup = open_lookup(context_, table_, columns, at_);
    return lookups_.emplace(std::move(columns), std::move(lookup)).first->second;
}

RowLookup& GraphElements::lookup_of_nodes(cypher::Parts parts) {
    std::vector<idx_t> columns = {columns_.id, columns_.from};
    if (parts.labels) columns.push_back(columns_.labels);
    if (parts.properties) columns.push_back(columns_.properties);
    return lookup_of(std::move(columns));
}

std::optional<std::vector<NodeRow>> GraphElements::nodes(std::span<const std::int64_t> ids,
                                                         cypher::Parts parts) {
    std::vector<NodeRow> all;
    const bool is_done = lookup_of_nodes(parts).find_values(columns_.id, bytes_of(ids), SIZE_MAX,
                                                            [&](DataChunk& rows, idx_t row) {
                                                                if (!is_changed(rows, row))
                                                                    add_node(rows, row, parts, all);
                                                            });
    for_each_with_id(own_nodes_, &NodeRow::id, ids, [&](const NodeRow& own) {
        NodeRow& node = all.emplace_back(NodeRow{.id = own.id});
        if (parts.labels) node.labels = own.labels;
        if (parts.properties) node.properties = own.properties;
    });
    return is_done ? std::optional(std::move(all)) : std::nullopt;
}

std::optional<std::vector<NodeRow>> GraphElements::nodes_with(std::string_view key,
                                                              std::span<const cypher::Value> values,
                                                              std::size_t most) {
    const std::string name = cypher::stored_name(key);
    JsonReader reader;
    std::string last;
    const auto at = [&](std::span<const duckdb::Vector* const> cells, idx_t row) {
        if (!FlatVector::IsNull(*cells[0], row)) return std::string_view();
        last = property_key(reader, bytes_at(*cells[1], row), name);
        return last.empty() ? std::string_view() : std::string_view(last);
    };
    std::vector<std::string> keys;
    for (const cypher::Value& value : values) keys.push_back(cypher::sort_key(value));
    std::vector<NodeRow> all;
    const auto add = [&](DataChunk& rows, idx_t row) {
        if (!is_changed(rows, row)) add_node(rows, row, cypher::kAllParts, all);
    };
    const ComputedValue property{
        .name = "property " + name, .columns = {columns_.from, columns_.properties}, .at = at};
    const bool is_done =
        lookup_of_nodes(cypher::kAllParts).find_computed(property, keys, most, add);
    std::ranges::sort(keys);
    for (const NodeRow& own : own_nodes_)
        if (own.properties &&
            std::ranges::binary_search(keys, property_key(reader, *own.properties, name)))
            all.push_back(own);
    return is_done ? std::optional(std::move(all)) : std::nullopt;
}

bool GraphElements::add_relationships(idx_t column, std::span<const std::int64_t> ids,
                                      const cypher::Hop& hop, std::size_t most,
                                      std::vector<RelationshipRow>& all) {
    std::vector<idx_t> columns = {columns_.id, columns_.from, columns_.to, columns_.type};
    if (hop.has_properties) columns.push_back(columns_.properties);
    const auto add = [&](DataChunk& rows, idx_t row) {
        if (!is_changed(rows, row)) add_relationship(rows, row, hop, all);
    };
    const auto end = column == columns_.id     ? &RelationshipRow::id
                     : column == columns_.from ? &RelationshipRow::from
                                               : &RelationshipRow::to;
    for_each_with_id(own_relationships_, end, ids, [&](const RelationshipRow& own) {
        if (!hop.has_type(own.type)) return;
        all.push_back(own);
        if (!hop.has_properties) all.back().properties.reset();
    });
    return lookup_of(std::move(columns)).find_values(column, bytes_of(ids), most, add);
}

std::optional<std::vector<RelationshipRow>> GraphElements::relationships(
    std::span<const std::int64_t> ids) {
    std::vector<RelationshipRow> all;
    const bool is_done = add_relationships(columns_.id, ids, {}, SIZE_MAX, all);
    return is_done ? std::optional(std::move(all)) : std::nullopt;
}

std::optional<std::vector<RelationshipRow>> GraphElements::follow(
    std::span<const std::int64_t> nodes, const cypher::Hop& hop, std::size_t most) {
    std::vector<RelationshipRow> all;
    const auto read = [&](idx_t end) { return add_relationships(end, nodes, hop, most, all); };
    const bool is_done = (hop.direction == cypher::Direction::kLeft || read(columns_.from)) &&
                         (hop.direction == cypher::Direction::kRight || read(columns_.to));
    return is_done ? std::optional(std::move(all)) : std::nullopt;
}

}  // namespace dlog::duck
