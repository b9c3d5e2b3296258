/// Pushes down conditions on a table's primary key, which hold for all records of a key or for
/// none.
#pragma once

#include <vector>

#include "duck/duckdb.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

/// The primary key conditions in the filter above a table's scan. They narrow the row store's
/// records before the latest record of each key is selected.
class KeyConditions {
  public:
    /// `filter` may be null. It keeps all its conditions.
    KeyConditions(duckdb::LogicalFilter* filter, const duckdb::LogicalGet& scan,
                  const KeyedTable& table);

    /// Whether at most one key satisfies the conditions.
    bool is_one_key() const { return is_one_key_; }
    /// Adds the conditions above every scan in `rows`, the plan that reads the table's row store.
    void add_to(duckdb::unique_ptr<duckdb::LogicalOperator>& rows) const;

  private:
    const duckdb::LogicalGet& scan_;
    std::vector<duckdb::unique_ptr<duckdb::Expression>> conditions_;
    bool is_one_key_ = false;
};

}  // namespace dlog::duck
