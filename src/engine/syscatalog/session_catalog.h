/// The catalog that a session sees: its topics and its temporary tables as PostgreSQL's relations.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "duck/duckdb.h"
#include "pgcatalog/catalog.h"

namespace dlog::duck {

/// Sessions that see the same share one, so it may be used by any thread.
class SessionCatalog {
  public:
    explicit SessionCatalog(std::vector<pgcatalog::RelationSource> sources)
        : sources_(std::move(sources)), catalog_(sources_) {}

    /// Asks the log once for each statement that runs.
    static std::shared_ptr<SessionCatalog> of(duckdb::ClientContext& context);
    /// Like `of`, but between two statements it asks again.
    static std::shared_ptr<SessionCatalog> newest(duckdb::ClientContext& context);

    const std::vector<pgcatalog::RelationSource>& sources() const { return sources_; }
    const pgcatalog::Catalog& catalog() const { return catalog_; }
    /// As `pgcatalog::computed_rows`. They live as long as it does.
    const pgcatalog::Rows& rows(const pgcatalog::Relation& table);

  private:
    std::vector<pgcatalog::RelationSource> sources_;
    pgcatalog::Catalog catalog_;
    std::mutex mutex_;
    std::map<pgcatalog::Oid, pgcatalog::Rows> rows_;
};

/// The schemas of the session's search path that exist.
std::vector<std::string> search_path_of(duckdb::ClientContext& context);
/// It is valid as long as `catalog` and `roles` are.
pgcatalog::Viewer viewer_of(duckdb::ClientContext& context, const SessionCatalog& catalog,
                            std::span<const pgcatalog::Role> roles = {});

/// Calls `work` in the session's transaction, or in one of its own if there is none.
void in_transaction(duckdb::ClientContext& context, const std::function<void()>& work);

}  // namespace dlog::duck
