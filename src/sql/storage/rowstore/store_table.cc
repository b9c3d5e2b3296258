#include "rowstore/store_table.h"

#include <algorithm>

#include <duckdb/planner/filter/constant_filter.hpp>
#include <duckdb/storage/data_table.hpp>
#include <duckdb/storage/table/append_state.hpp>
#include <duckdb/storage/table/delete_state.hpp>
#include <duckdb/storage/table/scan_state.hpp>
#include <duckdb/transaction/duck_transaction.hpp>

namespace dlog::duck {

using duckdb::FlatVector;
using duckdb::idx_t;
using duckdb::LogicalType;

namespace {

struct StoredColumns {
    duckdb::vector<LogicalType> types;
    duckdb::vector<duckdb::StorageIndex> ids;
};

StoredColumns describe_stored_columns(const duckdb::TableCatalogEntry& table,
                                      const std::vector<idx_t>& columns) {
    StoredColumns all;
    for (const idx_t column : columns) {
        all.types.push_back(table.GetColumn(duckdb::LogicalIndex(column)).Type());
        all.ids.emplace_back(column);
    }
    return all;
}

}  // namespace

bool has_plain_bytes(const LogicalType& type) {
    if (type.HasAlias()) return false;
    if (type.id() == duckdb::LogicalTypeId::BIGINT) return true;
    return type.id() == duckdb::LogicalTypeId::VARCHAR &&
           duckdb::StringType::GetCollation(type).empty();
}

std::string_view bytes_at(const duckdb::Vector& vector, idx_t row) {
    if (FlatVector::IsNull(vector, row)) return {};
    if (vector.GetType().id() == duckdb::LogicalTypeId::BIGINT) {
        const std::int64_t& number = FlatVector::GetData<std::int64_t>(vector)[row];
        return {reinterpret_cast<const char*>(&number), sizeof(number)};
    }
    const duckdb::string_t& text = FlatVector::GetData<duckdb::string_t>(vector)[row];
    return {text.GetData(), text.GetSize()};
}

StoreTable::StoreTable(duckdb::ClientContext& context, const std::string& database,
                       const char* name)
    : context_(context),
      table_(duckdb::Catalog::GetCatalog(context, database)
                 .GetEntry<duckdb::TableCatalogEntry>(context, DEFAULT_SCHEMA, name)) {}

std::size_t StoreTable::row_id_limit() const {
    return table_.GetStorage().GetTotalRows();
}

void StoreTable::fetch(std::span<std::int64_t> places, const std::vector<idx_t>& columns,
                       const Use& use) {
    const auto [types, ids] = describe_stored_columns(table_, columns);
    auto& transaction = duckdb::DuckTransaction::Get(context_, table_.ParentCatalog());
    while (!places.empty()) {
        if (context_.IsInterrupted()) throw duckdb::InterruptException();
        const std::size_t count = std::min<std::size_t>(places.size(), STANDARD_VECTOR_SIZE);
        duckdb::DataChunk rows;
        rows.Initialize(duckdb::Allocator::DefaultAllocator(), types, count);
        const duckdb::Vector wanted(LogicalType::ROW_TYPE, duckdb::data_ptr_cast(places.data()));
        // Pins the blocks that hold the rows' strings.
        duckdb::ColumnFetchState blocks;
        table_.GetStorage().Fetch(transaction, rows, ids, wanted, count, blocks);
        use(rows);
        places = places.subspan(count);
    }
}

void StoreTable::scan(const std::vector<idx_t>& columns, const Use& use) {
    scan(columns, nullptr, use);
}

void StoreTable::scan_between(idx_t column, std::string_view least, std::string_view greatest,
                              const Use& use) {
    duckdb::TableFilterSet filters;
    const auto add = [&](duckdb::ExpressionType comparison, std::string_view bound) {
        filters.PushFilter(duckdb::ColumnIndex(0),
                           duckdb::make_uniq<duckdb::ConstantFilter>(
                               comparison, duckdb::Value(std::string(bound))));
    };
    if (least == greatest) {
        add(duckdb::ExpressionType::COMPARE_EQUAL, least);
    } else {
        add(duckdb::ExpressionType::COMPARE_GREATERTHANOREQUALTO, least);
        add(duckdb::ExpressionType::COMPARE_LESSTHANOREQUALTO, greatest);
    }
    scan({column}, &filters, use);
}

void StoreTable::scan(const std::vector<idx_t>& columns, duckdb::TableFilterSet* filters,
                      const Use& use) {
    auto& transaction = duckdb::DuckTransaction::Get(context_, table_.ParentCatalog());
    auto [types, ids] = describe_stored_columns(table_, columns);
    types.push_back(LogicalType::ROW_TYPE);
    ids.emplace_back(duckdb::COLUMN_IDENTIFIER_ROW_ID);
    duckdb::DataChunk rows;
    rows.Initialize(duckdb::Allocator::DefaultAllocator(), types);
    duckdb::TableScanState state;
    table_.GetStorage().InitializeScan(context_, transaction, state, ids, filters);
    for (;;) {
        if (context_.IsInterrupted()) throw duckdb::InterruptException();
        rows.Reset();
        table_.GetStorage().Scan(transaction, rows, state);
        if (rows.size() == 0) return;
        rows.Flatten();
        use(rows);
    }
}

void StoreTable::remove(std::span<std::int64_t> places) {
    if (places.empty()) return;
    const duckdb::vector<duckdb::unique_ptr<duckdb::BoundConstraint>> no_constraints;
    const auto state = table_.GetStorage().InitializeDelete(table_, context_, no_constraints);
    while (!places.empty()) {
        const std::size_t count = std::min<std::size_t>(places.size(), STANDARD_VECTOR_SIZE);
        duckdb::Vector gone(LogicalType::ROW_TYPE, duckdb::data_ptr_cast(places.data()));
        table_.GetStorage().Delete(*state, context_, gone, count);
        places = places.subspan(count);
    }
}

StoreTable::Appender::Appender(StoreTable& table)
    : table_(table), state_(std::make_unique<duckdb::LocalAppendState>()) {
    table.table_.GetStorage().InitializeLocalAppend(*state_, table.table_, table.context_,
                                                    no_constraints_);
}

StoreTable::Appender::~Appender() = default;

void StoreTable::Appender::append(duckdb::DataChunk& rows) {
    // The `unsafe` argument skips constraint checks. Row store tables have no constraints.
    table_.table_.GetStorage().LocalAppend(*state_, table_.context_, rows, true);
}

void StoreTable::Appender::finish() {
    table_.table_.GetStorage().FinalizeLocalAppend(*state_);
}

}  // namespace dlog::duck
