/// Conditions on the key of a table, which hold for all records of a key or for none.
#pragma once

#include <vector>

#include "duck/duckdb.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

/// The conditions on the key in the filter above a table's scan. A view has many records; these
/// conditions choose the few among which the newest of each key is then searched.
class KeyConditions {
  public:
    /// `filter` may be null, and stays as it is.
    KeyConditions(duckdb::LogicalFilter* filter, const duckdb::LogicalGet& scan,
                  const KeyedTable& table);

    /// Whether no two keys meet them.
    bool is_one_key() const { return is_one_key_; }
    /// Puts them above all scans of `rows`, the plan that makes the table's rows from its view.
    void add_to(duckdb::unique_ptr<duckdb::LogicalOperator>& rows) const;

  private:
    const duckdb::LogicalGet& scan_;
    std::vector<duckdb::unique_ptr<duckdb::Expression>> conditions_;
    bool is_one_key_ = false;
};

}  // namespace dlog::duck
