/// `pg_stat_progress_create_index` (PostgreSQL 15 §28.4.2).
#pragma once

#include <cstdint>
#include <list>
#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Lists a running CREATE INDEX for as long as it exists. A session sees only the builds on tables
/// that are in its catalog.
class IndexProgress {
  public:
    struct Build {
        std::int32_t process_id = 0;
        std::string table;
        std::string index;
        std::int64_t done = 0;
        std::int64_t total = 0;
    };
    struct Builds;

    IndexProgress(duckdb::ClientContext& context, std::int32_t process_id, std::string table,
                  std::string index);
    IndexProgress(const IndexProgress&) = delete;
    IndexProgress& operator=(const IndexProgress&) = delete;
    ~IndexProgress();

    /// Both numbers count offsets.
    void update(std::int64_t done, std::int64_t total);

  private:
    duckdb::shared_ptr<Builds> builds_;
    std::list<Build>::iterator build_;
};

/// Adds the table function behind the view.
void add_index_progress_table(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
