/// The catalog that a session sees: its topics and its temporary tables as PostgreSQL's relations.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "duck/duckdb.h"
#include "pgcatalog/catalog.h"
#include "translate/scopes/object_names.h"

namespace dlog::duck {

/// Thread-safe: sessions that see the same relations share one instance.
class SessionCatalog {
  public:
    SessionCatalog(std::vector<pgcatalog::RelationSource> sources, std::string database)
        : sources_(std::move(sources)), catalog_(sources_, std::move(database), find_references) {}

    /// Returns the session's catalog. The topic list is fetched at most once per statement.
    static std::shared_ptr<SessionCatalog> of(duckdb::ClientContext& context);
    /// Like `of`, but fetches the topic list again if no statement is running.
    static std::shared_ptr<SessionCatalog> newest(duckdb::ClientContext& context);

    const std::vector<pgcatalog::RelationSource>& sources() const { return sources_; }
    const pgcatalog::Catalog& catalog() const { return catalog_; }
    /// Caches `pgcatalog::computed_rows`. The rows are valid as long as this object.
    const pgcatalog::Rows& rows(const pgcatalog::Relation& table);

  private:
    std::vector<pgcatalog::RelationSource> sources_;
    pgcatalog::Catalog catalog_;
    std::mutex mutex_;
    std::map<pgcatalog::Oid, pgcatalog::Rows> rows_;
};

/// Returns `Log::database` of the session.
std::string database_of(duckdb::ClientContext& context);
/// Returns the schemas in the session's search path, without those that do not exist.
std::vector<std::string> search_path_of(duckdb::ClientContext& context);
/// The result must not outlive `catalog` and `roles`.
pgcatalog::Viewer viewer_of(duckdb::ClientContext& context, const SessionCatalog& catalog,
                            std::span<const pgcatalog::Role> roles = {});

/// Calls `work` in the session's transaction, or in one of its own if there is none.
void in_transaction(duckdb::ClientContext& context, const std::function<void()>& work);

}  // namespace dlog::duck
