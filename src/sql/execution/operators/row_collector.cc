#include "operators/row_collector.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/assert.h"
#include "duck/errors.h"
#include "operators/keyed_scan.h"
#include "rowstore/store_table.h"
#include "tables/keyed_rows.h"
#include "tables/transaction.h"

namespace dlog::duck {

using duckdb::DataChunk;
using duckdb::idx_t;

RowCollector::RowCollector(duckdb::ClientContext& context, LogTable& table)
    : context_(context), table_(table) {
    Constraints constraints = constraints_of(table.topic());
    if (!constraints || checking_of(context) == Checking::kWaived) return;
    if (checking_of(context) == Checking::kNobody)
        reject("this statement cannot check the constraints of \"" + table.name + '"',
               "Run INSERT, UPDATE, DELETE or MERGE as a top-level statement. If you did, the "
               "constraints were added concurrently: retry the statement.");
    const auto names = table.GetColumns().GetColumnNames();
    written_ = {.topic = table.topic(),
                .constraints = std::move(constraints),
                .names = {names.begin(), names.end()}};
}

void RowCollector::add_before(const std::vector<std::optional<std::string>>& keys) {
    if (!is_wanted() || std::ranges::none_of(*written_.constraints, has_key)) return;
    DLOG_ASSERT(keys.size() <= STANDARD_VECTOR_SIZE, keys.size());
    auto& table = table_.Cast<KeyedTable>();
    const auto types = table.GetTypes();
    DataChunk rows;
    rows.Initialize(context_, types);
    rows.SetCardinality(keys.size());
    for (duckdb::Vector& column : rows.data)
        duckdb::FlatVector::Validity(column).SetAllInvalid(keys.size());
    const auto put = [&](DataChunk& from, idx_t row, idx_t place) {
        for (idx_t i = 0; i < types.size(); ++i) rows.SetValue(i, place, from.GetValue(i, row));
    };
    const Changes& changes =
        LogTransaction::of(context_, table.ParentCatalog()).changes(table.topic());
    // A join may produce the same row twice.
    std::unordered_multimap<std::string_view, idx_t> places;
    std::vector<std::string_view> wanted;
    std::optional<KeyedRows> own;
    for (idx_t place = 0; place < keys.size(); ++place) {
        if (!keys[place]) continue;
        const std::string& key = *keys[place];
        const RowChange* const change = changes.find(key);
        if (change == nullptr) {
            if (!places.contains(key)) wanted.push_back(key);
            places.emplace(key, place);
        } else if (change->value) {
            if (!own) own.emplace(context_, table, 1);
            own->clear();
            own->add({.key = change->key, .value = *change->value});
            put(own->chunk(), 0, place);
        }
    }
    // The record key follows the table's own columns.
    std::vector<idx_t> columns(types.size() + 1);
    std::iota(columns.begin(), columns.end(), 0);
    const auto take = [&](DataChunk& found, idx_t row) {
        const auto [first, last] = places.equal_range(bytes_at(found.data[types.size()], row));
        for (auto each = first; each != last; ++each) put(found, row, each->second);
    };
    if (!wanted.empty())
        open_lookup(context_, table, std::move(columns)).search_keys(std::move(wanted), take);
    if (!written_.before)
        written_.before = std::make_shared<duckdb::ColumnDataCollection>(context_, types);
    written_.before->Append(rows);
}

void RowCollector::add_after(DataChunk& rows) {
    if (!is_wanted()) return;
    if (!written_.after)
        written_.after = std::make_shared<duckdb::ColumnDataCollection>(context_, rows.GetTypes());
    written_.after->Append(rows);
}

void RowCollector::finish() {
    if (written_.before || written_.after) add_written(context_, std::exchange(written_, {}));
}

}  // namespace dlog::duck
