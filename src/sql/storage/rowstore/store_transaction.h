/// Extends `LogTransaction` with the transaction's row store snapshots.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "rowstore/row_stores.h"
#include "tables/transaction.h"

namespace dlog::duck {

/// Returns `SessionState::bound_table`. Throws SQLSTATE 42883 if it is null, which means that a
/// user's statement called an internal function.
KeyedTable& bound_table(duckdb::ClientContext& context, const char* function);

/// Every `LogTransaction` is of this class. Its members are used by one thread at a time: while a
/// statement is bound, and when its writes finish.
class StoreTransaction final : public LogTransaction {
  public:
    using LogTransaction::LogTransaction;

    static StoreTransaction& of(duckdb::ClientContext& context, duckdb::Catalog& catalog) {
        return LogTransaction::of(context, catalog).Cast<StoreTransaction>();
    }

    /// Returns the row store for one partition of a keyed table. If the table's definition is
    /// uncommitted, the row store is private to this transaction and has no file.
    std::shared_ptr<RowStore> rows_of(duckdb::ClientContext& context, const KeyedTable& table,
                                      std::int32_t partition);
    /// Returns the snapshot taken at the first access to the partition, when DuckDB's transaction
    /// on the row store's database began. Returns null before that.
    const StoreState* seen(const contract::Topic& topic, std::int32_t partition) const;
    /// Begins that DuckDB transaction, and records `state` as the partition's snapshot.
    void remember(duckdb::ClientContext& client, const contract::TopicPtr& topic,
                  const StoreState& state);
    /// Returns the overlay that was remembered for this cut of a snapshot from `seen`, or null.
    std::shared_ptr<const OverlayAt> seen_overlay(const StoreState& view,
                                                  const contract::OffsetRange& cut) const;
    /// Numbers the overlay, and keeps it as long as the snapshot.
    void remember_overlay(const StoreState& view, std::shared_ptr<OverlayAt> overlay);
    std::shared_ptr<const OverlayAt> overlay(std::int64_t number) const;

  private:
    /// A topic id and a partition number.
    using Partition = std::pair<std::string, std::int32_t>;

    void forget_stores() override;
    void discard_stores() override;
    void update_stores(RowStores& stores) override;

    // A table that the transaction has altered has one entry for each version of its columns.
    std::multimap<Partition, std::pair<contract::TopicPtr, std::shared_ptr<RowStore>>> own_stores_;
    std::multimap<Partition, std::pair<contract::TopicPtr, StoreState>> seen_;
    /// By `OverlayAt::number`.
    std::vector<std::pair<const StoreState*, std::shared_ptr<const OverlayAt>>> overlays_;
    /// The databases of `seen_`, which DuckDB keeps alive until the transaction ends.
    std::vector<duckdb::AttachedDatabase*> databases_;
};

class StoreTransactionManager final : public LogTransactionManager {
  public:
    using LogTransactionManager::LogTransactionManager;

  private:
    std::unique_ptr<LogTransaction> make_transaction(duckdb::ClientContext& context) override {
        return std::make_unique<StoreTransaction>(*this, context);
    }
};

}  // namespace dlog::duck
