#include "direct/documents/member_index.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "base/sorted.h"
#include "builtins/json_parts.h"
#include "duck/spilled_inserts.h"
#include "duck/types/jsonb_type.h"
#include "rowstore/store_snapshots.h"
#include "tables/read_validation.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::idx_t;

/// A scan parses this many documents in the time that it takes to fetch one row by position.
constexpr std::int64_t kMemberScanFactor = 50;
/// Up to this many rows are fetched by position, regardless of the table's size.
constexpr std::int64_t kMemberFewRows = 200;
/// The index of a path with a cast has this key for every member that is not a canonical integer.
/// Each search includes it, so that the cast fails on the same rows as in a scan.
constexpr std::string_view kIrregularMember = "?";

std::optional<std::string> member_key(std::string_view document, const parser::MemberPath& path) {
    auto value = member_value(document, path);
    if (value && path.integer_bits != 0 && !is_canonical_integer(*value, path.integer_bits))
        value = kIrregularMember;
    return value;
}

ComputedValue computed_member(const parser::MemberPath& path, idx_t column) {
    std::string name = "member " + std::to_string(column) + ' ' + std::to_string(path.integer_bits);
    for (const std::string& key : path.keys) name += ' ' + std::to_string(key.size()) + ':' + key;
    auto at = [&path, key = std::optional<std::string>()](
                  std::span<const duckdb::Vector* const> cells, idx_t row) mutable {
        key = member_key(bytes_at(*cells[0], row), path);
        return key ? std::string_view(*key) : std::string_view();
    };
    return {.name = std::move(name), .columns = {column}, .at = std::move(at)};
}

/// Calls `use` for each row that the transaction has written. The rows have `columns`.
void use_written_rows(duckdb::ClientContext& context, const KeyedTable& table,
                      const Changes& changes, const std::vector<idx_t>& columns,
                      const RowLookup::Use& use) {
    KeyedRows rows(context, table,
                   std::min<std::size_t>(changes.all().size(), STANDARD_VECTOR_SIZE));
    for (const RowChange& change : changes.all()) {
        if (change.value)
            rows.add({.offset = change.expected, .key = change.key, .value = *change.value});
        if (!rows.is_full() && &change != &changes.all().back()) continue;
        DataChunk& all = rows.chunk();
        DataChunk wanted;
        for (const idx_t column : columns) wanted.data.emplace_back(all.data[column]);
        wanted.SetCardinality(all);
        for (idx_t row = 0; row < wanted.size(); ++row) use(wanted, row);
        rows.clear();
    }
}

}  // namespace

std::optional<std::string> member_index_of(const KeyedTable& table,
                                           const parser::MemberPath& path) {
    if (!path.is_text || !table.ColumnExists(path.column) ||
        !holds_json(table.GetColumn(path.column).Type()))
        return std::nullopt;
    for (const schema::Constraint& index : table.topic()->constraints) {
        const auto key = parser::indexed_member(index);
        if (key && equal_ignoring_case(key->column, path.column) && key->keys == path.keys &&
            key->integer_bits == path.integer_bits)
            return index.name;
    }
    return std::nullopt;
}

std::optional<std::string> member_value(std::string_view document, const parser::MemberPath& path) {
    if (document.data() == nullptr) return std::nullopt;
    for (const std::string& key : path.keys) {
        const auto member = builtins::member_of(document, key);
        if (!member) return std::nullopt;
        document = *member;
    }
    return path.is_text ? builtins::as_text(document) : std::string(document);
}

bool is_canonical_integer(std::string_view text, int bits) {
    const auto number = parse_as<std::int64_t>(text);
    if (!number || std::to_string(*number) != text) return false;
    const std::int64_t high_bits = *number >> (bits - 1);
    return high_bits == 0 || high_bits == -1;
}

MembersFound find_members(duckdb::ClientContext& context, const MemberSearch& search,
                          const RowLookup::Use& use) {
    KeyedTable& table = search.table;
    auto& transaction = LogTransaction::of(context, table.ParentCatalog());
    if (transaction.spilled().prefers_scan(*table.topic())) return MembersFound::kNone;
    transaction.checks().note_read(table.topic());
    const std::vector<StoreAt> views = snapshot_stores(context, table, search.at);
    const Changes& changes = transaction.changes(table.topic());
    const std::size_t change_count = search.at ? 0 : changes.all().size();
    const std::size_t rows_max = search.rows_max.value_or(
        static_cast<std::size_t>(kMemberFewRows + size_of(views) / kMemberScanFactor));
    if (change_count >= rows_max) return MembersFound::kNone;

    const bool has_cast = search.path.integer_bits != 0;
    std::vector<std::string> keys = search.values;
    if (has_cast) keys.emplace_back(kIrregularMember);
    sort_unique(keys);
    const idx_t column = table.GetColumn(search.path.column).Logical().index;
    std::vector<idx_t> columns = search.columns;
    const std::size_t document = add_column(columns, column);
    const auto add_if_changed = [&](RowPart part) {
        return change_count > 0 ? add_column(columns, views.front().view->place_of(part)) : 0;
    };
    const std::size_t record_key = add_if_changed(RowPart::kKey);
    const std::size_t partition = add_if_changed(RowPart::kPartition);

    MembersFound found = MembersFound::kExact;
    // A hash index has false positives.
    const auto use_matching = [&](DataChunk& rows, idx_t row) {
        const auto key = member_key(bytes_at(rows.data[document], row), search.path);
        if (!key || !std::ranges::binary_search(keys, *key)) return;
        if (has_cast && *key == kIrregularMember) found = MembersFound::kSuperset;
        use(rows, row);
    };
    const auto use_unchanged = [&](DataChunk& rows, idx_t row) {
        if (change_count > 0) {
            const std::string key(bytes_at(rows.data[record_key], row));
            const auto home = duckdb::FlatVector::GetData<std::int32_t>(rows.data[partition])[row];
            if (changes.find(key, misplaced_in(*table.topic(), home, key)) != nullptr) return;
        }
        use_matching(rows, row);
    };
    if (!RowLookup(context, table, views, columns)
             .find_computed(computed_member(search.path, column), keys, rows_max - change_count,
                            use_unchanged))
        return MembersFound::kNone;
    if (change_count > 0) use_written_rows(context, table, changes, columns, use_matching);
    return found;
}

}  // namespace dlog::duck
