#include "operators/temporary_savepoints.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>
#include <vector>

#include <duckdb/catalog/catalog_entry/index_catalog_entry.hpp>
#include <duckdb/common/types/column/column_data_collection.hpp>
#include <duckdb/parser/parsed_data/create_function_info.hpp>
#include <duckdb/parser/parsed_data/create_sequence_info.hpp>
#include <duckdb/parser/parsed_data/create_type_info.hpp>
#include <duckdb/parser/parsed_data/create_view_info.hpp>
#include <duckdb/planner/binder.hpp>
#include <duckdb/planner/operator/logical_create.hpp>
#include <duckdb/planner/operator/logical_create_index.hpp>
#include <duckdb/planner/operator/logical_delete.hpp>
#include <duckdb/planner/operator/logical_merge_into.hpp>
#include <duckdb/planner/operator/logical_simple.hpp>
#include <duckdb/planner/operator/logical_update.hpp>
#include <duckdb/storage/data_table.hpp>
#include <duckdb/storage/table/scan_state.hpp>
#include <duckdb/transaction/duck_transaction.hpp>

#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/transaction_hooks.h"
#include "tables/column_origins.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::CatalogEntry;
using duckdb::CatalogType;
using duckdb::ClientContext;

/// The size limit of one copy. A client that sets a savepoint per statement causes a copy per
/// statement.
constexpr std::size_t kCopyBytesMax = std::size_t{8} << 20;
/// The size limit for all copies of a transaction. Beyond it, the oldest copies are dropped.
constexpr std::size_t kAllCopiesBytesMax = std::size_t{64} << 20;
constexpr std::size_t kEntryBytes = 4096;

duckdb::Catalog& temporary_catalog(ClientContext& context) {
    return duckdb::Catalog::GetCatalog(context, TEMP_CATALOG);
}

/// Lists the session's temporary objects, each after the objects that it may depend on.
std::vector<CatalogEntry*> list_entries(ClientContext& context) {
    // Views are listed with tables.
    constexpr std::array kTypes = {CatalogType::TYPE_ENTRY,  CatalogType::SEQUENCE_ENTRY,
                                   CatalogType::MACRO_ENTRY, CatalogType::TABLE_MACRO_ENTRY,
                                   CatalogType::TABLE_ENTRY, CatalogType::INDEX_ENTRY};
    auto& schema = temporary_catalog(context).GetSchema(context, DEFAULT_SCHEMA);
    std::vector<CatalogEntry*> entries;
    for (const CatalogType type : kTypes)
        schema.Scan(context, type, [&](CatalogEntry& entry) {
            if (!entry.internal) entries.push_back(&entry);
        });
    return entries;
}

struct EntryCopy {
    duckdb::idx_t oid = 0;
    duckdb::unique_ptr<duckdb::CreateInfo> info;
    /// The stored columns of a table. Null for other objects.
    duckdb::unique_ptr<duckdb::ColumnDataCollection> rows = nullptr;
};

/// A snapshot of the temporary objects at one point in a transaction.
struct Copy {
    /// True if the transaction had not changed any temporary object when this snapshot was taken.
    bool is_as_at_begin = false;
    /// The reason why the copy is unavailable; empty if it is available.
    std::string obstacle;
    /// The objects unchanged since the transaction began, and copies of the others.
    std::set<std::pair<CatalogType, std::string>> unchanged;
    std::vector<EntryCopy> changed;
    std::size_t bytes = kEntryBytes;

    void give_up(std::string reason) {
        obstacle = std::move(reason);
        changed.clear();
    }
};

/// Returns null if the rows take more than `bytes_max`.
duckdb::unique_ptr<duckdb::ColumnDataCollection> copy_rows(ClientContext& context,
                                                           duckdb::TableCatalogEntry& table,
                                                           std::size_t bytes_max) {
    duckdb::DataTable& storage = table.GetStorage();
    const auto types = storage.GetTypes();
    duckdb::vector<duckdb::StorageIndex> columns;
    for (duckdb::idx_t i = 0; i < types.size(); ++i) columns.emplace_back(i);
    auto& transaction = duckdb::DuckTransaction::Get(context, table.catalog);
    duckdb::TableScanState scan;
    storage.InitializeScan(context, transaction, scan, columns);
    auto& allocator = duckdb::Allocator::DefaultAllocator();
    auto rows = duckdb::make_uniq<duckdb::ColumnDataCollection>(allocator, types);
    duckdb::DataChunk chunk;
    chunk.Initialize(allocator, types);
    for (;; chunk.Reset()) {
        storage.Scan(transaction, chunk, scan);
        if (chunk.size() == 0) return rows;
        rows->Append(chunk);
        if (rows->AllocationSize() > bytes_max) return nullptr;
    }
}

void drop(ClientContext& context, CatalogType type, const std::string& name) {
    duckdb::DropInfo info;
    info.type = type;
    info.catalog = TEMP_CATALOG;
    info.schema = DEFAULT_SCHEMA;
    info.name = name;
    info.if_not_found = duckdb::OnEntryNotFound::RETURN_NULL;
    temporary_catalog(context).DropEntry(context, info);
}

/// Recreates any object except an index, which needs a SQL statement.
void create(ClientContext& context, const EntryCopy& copy) {
    duckdb::Catalog& catalog = temporary_catalog(context);
    auto info = copy.info->Copy();
    info->temporary = true;
    switch (info->type) {
        case CatalogType::TYPE_ENTRY:
            catalog.CreateType(context, info->Cast<duckdb::CreateTypeInfo>());
            return;
        case CatalogType::SEQUENCE_ENTRY:
            catalog.CreateSequence(context, info->Cast<duckdb::CreateSequenceInfo>());
            return;
        case CatalogType::VIEW_ENTRY:
            catalog.CreateView(context, info->Cast<duckdb::CreateViewInfo>());
            return;
        case CatalogType::TABLE_ENTRY:
            catalog.CreateTable(
                context, duckdb::unique_ptr_cast<duckdb::CreateInfo, duckdb::CreateTableInfo>(
                             std::move(info)));
            return;
        default:
            catalog.CreateFunction(context, info->Cast<duckdb::CreateFunctionInfo>());
    }
}

void restore_rows(ClientContext& context, const EntryCopy& copy) {
    auto& table = temporary_catalog(context).GetEntry<duckdb::TableCatalogEntry>(
        context, DEFAULT_SCHEMA, copy.info->Cast<duckdb::CreateTableInfo>().table);
    const auto constraints = duckdb::Binder::CreateBinder(context)->BindConstraints(table);
    for (duckdb::DataChunk& chunk : copy.rows->Chunks())
        table.GetStorage().LocalAppend(table, context, chunk, constraints);
}

void run_in_context(ClientContext& context, const std::string& sql) {
    const auto result = context.Query(sql, false);
    if (result->HasError()) result->GetErrorObject().Throw();
}

class TemporaryEntries : public TransactionPart {
  public:
    /// The context outlives the transaction.
    explicit TemporaryEntries(ClientContext& context) : context_(context) {}

    /// `table` is null for DDL, which changes no rows.
    void before_change(const duckdb::TableCatalogEntry* table) {
        if (!copies_.empty() && !copies_.back()) {
            const auto copy = std::make_shared<Copy>(take_copy());
            for (auto at = copies_.rbegin(); at != copies_.rend() && !*at; ++at) *at = copy;
            limit_copies();
        }
        if (table != nullptr) written_.insert(table->name);
    }

    void savepoint(std::size_t depth) override {
        copies_.resize(depth);
        copies_.emplace_back();
    }
    void release(std::size_t depth) override { copies_.resize(depth); }
    void roll_back_to(std::size_t depth) override {
        copies_.resize(depth + 1);
        if (copies_.back()) restore(*copies_.back());
    }
    void end() override {
        copies_.clear();
        written_.clear();
    }

  private:
    Copy take_copy() const {
        Copy copy;
        copy.is_as_at_begin =
            !duckdb::DuckTransaction::Get(context_, temporary_catalog(context_)).ChangesMade();
        if (copy.is_as_at_begin) return copy;
        duckdb::case_insensitive_set_t tables;
        for (CatalogEntry* const entry : list_entries(context_)) {
            const bool is_table = entry->type == CatalogType::TABLE_ENTRY;
            // An index is copied whenever its table is.
            const bool is_changed =
                entry->timestamp >= duckdb::TRANSACTION_ID_START ||
                (is_table && written_.contains(entry->name)) ||
                (entry->type == CatalogType::INDEX_ENTRY &&
                 tables.contains(entry->Cast<duckdb::IndexCatalogEntry>().GetTableName()));
            if (!is_changed) {
                copy.unchanged.emplace(entry->type, entry->name);
                continue;
            }
            copy.changed.push_back({.oid = entry->oid, .info = entry->GetInfo()});
            copy.bytes += kEntryBytes;
            if (!is_table) continue;
            tables.insert(entry->name);
            copy_table(entry->Cast<duckdb::TableCatalogEntry>(), copy);
            if (!copy.obstacle.empty()) break;
        }
        return copy;
    }

    void copy_table(duckdb::TableCatalogEntry& table, Copy& copy) const {
        for (const auto& constraint : table.GetConstraints())
            if (constraint->type == duckdb::ConstraintType::FOREIGN_KEY)
                return copy.give_up("a temporary table has a foreign key");
        auto rows = copy_rows(context_, table, kCopyBytesMax - std::min(copy.bytes, kCopyBytesMax));
        if (!rows) return copy.give_up("the temporary tables had too many rows");
        copy.bytes += rows->AllocationSize();
        copy.changed.back().rows = std::move(rows);
    }

    void limit_copies() {
        std::size_t bytes = 0;
        const Copy* last = nullptr;
        for (auto at = copies_.rbegin(); at != copies_.rend(); ++at) {
            Copy& copy = **at;
            if (std::exchange(last, &copy) == &copy) continue;
            // An earlier call already dropped this copy and all older ones.
            if (copy.bytes == 0) return;
            bytes += copy.bytes;
            if (bytes <= kAllCopiesBytesMax) continue;
            if (!copy.is_as_at_begin)
                copy.give_up("temporary tables have changed too often since it was set");
            copy.bytes = 0;
        }
    }

    void restore(Copy& copy) {
        if (!copy.obstacle.empty())
            reject("cannot roll back to the savepoint: " + copy.obstacle,
                   "Use ROLLBACK to abort the whole transaction.");
        context_.RunFunctionInTransaction([&] {
            keep_counters(copy);
            undo_all();
            if (!copy.is_as_at_begin) put_back(copy);
        });
        for (const EntryCopy& entry : copy.changed)
            if (entry.info->type == CatalogType::INDEX_ENTRY)
                run_in_context(context_, entry.info->ToString());
        // Restore the rows last: a new index would miss rows that the transaction inserted before
        // it.
        context_.RunFunctionInTransaction([&] {
            for (const EntryCopy& entry : copy.changed)
                if (entry.rows) restore_rows(context_, entry);
        });
        // Run a query to invalidate the session's cache of which names are temporary.
        run_in_context(context_, "SELECT 1");
    }

    /// As in PostgreSQL, sequence values are not rolled back.
    void keep_counters(Copy& copy) const {
        for (const CatalogEntry* const entry : list_entries(context_))
            for (EntryCopy& earlier : copy.changed)
                if (entry->type == CatalogType::SEQUENCE_ENTRY && earlier.oid == entry->oid)
                    earlier.info = entry->GetInfo();
    }

    /// Rolls back DuckDB's transaction on the temporary objects. Their next use begins a new one.
    void undo_all() const {
        duckdb::AttachedDatabase& database = temporary_catalog(context_).GetAttached();
        auto& all = context_.ActiveTransaction();
        duckdb::Transaction& transaction = all.GetTransaction(database);
        all.RemoveTransaction(database);
        database.GetTransactionManager().RollbackTransaction(transaction);
    }

    void put_back(const Copy& copy) const {
        std::vector<std::pair<CatalogType, std::string>> gone;
        for (const CatalogEntry* const entry : list_entries(context_))
            if (!copy.unchanged.contains({entry->type, entry->name}))
                gone.emplace_back(entry->type, entry->name);
        for (auto at = gone.rbegin(); at != gone.rend(); ++at)
            drop(context_, at->first, at->second);
        for (const EntryCopy& entry : copy.changed)
            if (entry.info->type != CatalogType::INDEX_ENTRY) create(context_, entry);
    }

    ClientContext& context_;
    /// Indexed by savepoint depth. Null if nothing has changed since that savepoint.
    std::vector<std::shared_ptr<Copy>> copies_;
    /// The tables whose rows the transaction has changed.
    duckdb::case_insensitive_set_t written_;
};

struct TemporaryState : duckdb::ClientContextState {
    explicit TemporaryState(ClientContext& context)
        : entries(std::make_shared<TemporaryEntries>(context)) {}
    const std::shared_ptr<TemporaryEntries> entries;
};

bool changes_temporary_entries(duckdb::LogicalOperator& plan) {
    switch (plan.type) {
        case Operator::LOGICAL_CREATE_TABLE:
            return plan.Cast<duckdb::LogicalCreateTable>().schema.catalog.IsTemporaryCatalog();
        case Operator::LOGICAL_CREATE_INDEX:
            return plan.Cast<duckdb::LogicalCreateIndex>().table.catalog.IsTemporaryCatalog();
        case Operator::LOGICAL_CREATE_VIEW:
        case Operator::LOGICAL_CREATE_SEQUENCE:
        case Operator::LOGICAL_CREATE_MACRO:
        case Operator::LOGICAL_CREATE_TYPE:
            return plan.Cast<duckdb::LogicalCreate>().info->catalog == TEMP_CATALOG;
        case Operator::LOGICAL_DROP:
            return plan.Cast<duckdb::LogicalSimple>().info->Cast<duckdb::DropInfo>().catalog ==
                   TEMP_CATALOG;
        case Operator::LOGICAL_ALTER:
            return plan.Cast<duckdb::LogicalSimple>().info->Cast<duckdb::AlterInfo>().catalog ==
                   TEMP_CATALOG;
        default:
            return false;
    }
}

}  // namespace

void note_temporary_change(ClientContext& context, duckdb::LogicalOperator& plan) {
    if (context.transaction.IsAutoCommit()) return;
    const duckdb::TableCatalogEntry* const table = write_target(plan);
    if (table != nullptr ? !table->catalog.IsTemporaryCatalog() : !changes_temporary_entries(plan))
        return;
    const auto entries =
        context.registered_state->GetOrCreate<TemporaryState>("dlog_temporary", context)->entries;
    SessionState::of(context)->block->join(entries);
    entries->before_change(table);
}

}  // namespace dlog::duck
