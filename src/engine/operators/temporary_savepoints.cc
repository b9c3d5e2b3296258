#include "operators/temporary_savepoints.h"

#include <algorithm>
#include <array>
#include <optional>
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

#include "tables/column_origins.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/transaction_hooks.h"

namespace dlog::duck {
namespace {

using duckdb::CatalogEntry;
using duckdb::CatalogType;
using duckdb::ClientContext;

/// A client that sets a savepoint for each statement has its tables copied as often.
constexpr std::size_t kCopyBytesMost = std::size_t{8} << 20;
/// Of all copies of a transaction. Beyond it the oldest ones go.
constexpr std::size_t kAllCopiesBytesMax = std::size_t{64} << 20;
constexpr std::size_t kEntryBytes = 4096;

duckdb::Catalog& temporary_catalog(ClientContext& context) {
    return duckdb::Catalog::GetCatalog(context, TEMP_CATALOG);
}

/// The session's own entries. Each stands behind those that it may depend on.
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
    /// Only for a table. It has the stored columns.
    duckdb::unique_ptr<duckdb::ColumnDataCollection> rows = nullptr;
};

/// The temporary entries at one moment of a transaction.
struct Copy {
    /// The transaction had changed none of them.
    bool is_as_at_begin = false;
    /// Why there is no copy; empty if there is one.
    std::string obstacle;
    /// The entries that were as before the transaction, and copies of the others.
    std::set<std::pair<CatalogType, std::string>> unchanged;
    std::vector<EntryCopy> changed;
    std::size_t bytes = kEntryBytes;

    void give_up(std::string reason) {
        obstacle = std::move(reason);
        changed.clear();
    }
};

/// Returns null if the rows take more than `bytes_most`.
duckdb::unique_ptr<duckdb::ColumnDataCollection> copy_rows(ClientContext& context,
                                                           duckdb::TableCatalogEntry& table,
                                                           std::size_t bytes_most) {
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
        if (rows->AllocationSize() > bytes_most) return nullptr;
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

/// Not for an index, which takes a statement.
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

    /// `table` is null if no rows change.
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
            // An index goes with its table.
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
        auto rows =
            copy_rows(context_, table, kCopyBytesMost - std::min(copy.bytes, kCopyBytesMost));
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
            // An earlier call has given up this one and all older ones.
            if (copy.bytes == 0) return;
            bytes += copy.bytes;
            if (bytes <= kAllCopiesBytesMax) continue;
            if (!copy.is_as_at_begin) copy.give_up("temporary tables have changed too often since");
            copy.bytes = 0;
        }
    }

    void restore(Copy& copy) {
        if (!copy.obstacle.empty())
            refuse("cannot go back to the savepoint: " + copy.obstacle,
                   "ROLLBACK takes back the whole transaction.");
        context_.RunFunctionInTransaction([&] {
            keep_counters(copy);
            undo_all();
            if (!copy.is_as_at_begin) put_back(copy);
        });
        for (const EntryCopy& entry : copy.changed)
            if (entry.info->type == CatalogType::INDEX_ENTRY)
                run_in_context(context_, entry.info->ToString());
        // An index would not know the rows that the transaction had inserted before it.
        context_.RunFunctionInTransaction([&] {
            for (const EntryCopy& entry : copy.changed)
                if (entry.rows) restore_rows(context_, entry);
        });
        // Sessions remember which names are temporary until their next query.
        run_in_context(context_, "SELECT 1");
    }

    /// As in PostgreSQL, a sequence does not hand out its numbers again.
    void keep_counters(Copy& copy) const {
        for (const CatalogEntry* const entry : list_entries(context_))
            for (EntryCopy& earlier : copy.changed)
                if (entry->type == CatalogType::SEQUENCE_ENTRY && earlier.oid == entry->oid)
                    earlier.info = entry->GetInfo();
    }

    /// The next use of the temporary entries begins a new transaction on them.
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
    /// By the depth of the savepoint. Null if nothing has changed since.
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
    join_transaction(context, entries);
    entries->before_change(table);
}

}  // namespace dlog::duck
