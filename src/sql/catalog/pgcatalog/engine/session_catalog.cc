#include "pgcatalog/engine/session_catalog.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "contract/client.h"
#include "duck/errors.h"
#include "pgcatalog/engine/catalog_sources.h"
#include "pgcatalog/engine/namespaces/session_scope.h"
#include "pgcatalog/tables.h"
#include "statements/names/databases.h"
#include "tables/catalog.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using CatalogPtr = std::shared_ptr<SessionCatalog>;
using pgcatalog::RelationSource;

/// The columns of a stored view are derived from the topics, so they need not be compared.
bool is_same_source(const RelationSource& first, const RelationSource& second) {
    const auto parts = [](const RelationSource& source) {
        const contract::Topic& topic = source.stored ? *source.stored : *source.topic;
        return std::tie(topic.name, topic.fields, topic.is_internal, topic.is_readable, topic.view,
                        topic.indexes, topic.constraints, topic.comments, topic.view_columns,
                        topic.declared_kind, topic.declared_validation, topic.declared_rejection,
                        topic.sequence, topic.live.query, topic.owner, topic.object,
                        topic.dependencies, source.is_temporary);
    };
    return parts(first) == parts(second) &&
           (!first.is_temporary || first.view_columns == second.view_columns);
}

/// Caches the latest catalog without temporary tables. A session reuses it only if it sees exactly
/// the same topics, so the cache cannot reveal topics that a user may not see.
class SharedCatalog {
  public:
    static SharedCatalog& instance() {
        static auto& shared = *new SharedCatalog();
        return shared;
    }
    CatalogPtr get() {
        const std::lock_guard lock(mutex_);
        return last_;
    }
    void set(CatalogPtr catalog) {
        const std::lock_guard lock(mutex_);
        last_.swap(catalog);
    }

  private:
    std::mutex mutex_;
    CatalogPtr last_;
};

class KeptCatalog : public duckdb::ClientContextState {
  public:
    static duckdb::shared_ptr<KeptCatalog> of(duckdb::ClientContext& context) {
        return context.registered_state->GetOrCreate<KeptCatalog>("dlog_catalog");
    }

    void QueryBegin(duckdb::ClientContext& /*context*/) override {
        const std::lock_guard lock(mutex_);
        current_.reset();
    }

    CatalogPtr get(duckdb::ClientContext& context, bool asks_again) {
        if (const std::lock_guard lock(mutex_); current_ && !asks_again) return current_;
        const std::lock_guard loading(load_mutex_);
        if (const std::lock_guard lock(mutex_); current_ && !asks_again) return current_;
        CatalogPtr loaded;
        in_transaction(context, [&] { loaded = load(context); });
        const std::lock_guard lock(mutex_);
        return current_ = loaded;
    }

  private:
    CatalogPtr load(duckdb::ClientContext& context) {
        std::vector<RelationSource> sources;
        if (!SessionState::of(context) || is_describing_views(context))
            return std::make_shared<SessionCatalog>(sources, "");
        auto& database = duckdb::Catalog::GetCatalog(context, LogCatalog::kDatabase);
        const auto topics = value_or_raise(LogTransaction::of(context, database).log().topics());
        const std::string name = database_of(context);
        const auto is_member = names::member_test(topics, name);
        for (const contract::TopicPtr& topic : topics)
            if (is_member(topic->name) ||
                (topic->object_kind() == "database" && topic->name.ends_with("..")))
                sources.push_back({.topic = topic});
        const std::size_t topic_count = sources.size();
        add_temporary_sources(context, sources);
        const bool is_own = sources.size() > topic_count;
        for (const CatalogPtr& last : {own_, SharedCatalog::instance().get()})
            if (last && last->catalog().database() == name &&
                std::ranges::equal(sources, last->sources(), is_same_source))
                return own_ = last;
        describe_views(context, std::span(sources).first(topic_count));
        own_ = std::make_shared<SessionCatalog>(std::move(sources), name);
        if (!is_own) SharedCatalog::instance().set(own_);
        return own_;
    }

    std::mutex mutex_;
    CatalogPtr current_;
    std::mutex load_mutex_;
    CatalogPtr own_;  ///< the session's latest catalog
};

}  // namespace

CatalogPtr SessionCatalog::of(duckdb::ClientContext& context) {
    return KeptCatalog::of(context)->get(context, false);
}

CatalogPtr SessionCatalog::newest(duckdb::ClientContext& context) {
    const bool is_running = context.transaction.HasActiveTransaction() &&
                            context.transaction.GetActiveQuery() != duckdb::MAXIMUM_QUERY_ID;
    return KeptCatalog::of(context)->get(context, !is_running);
}

const pgcatalog::Rows& SessionCatalog::rows(const pgcatalog::Relation& table) {
    const std::lock_guard lock(mutex_);
    auto found = rows_.find(table.oid);
    if (found == rows_.end())
        found = rows_.emplace(table.oid, pgcatalog::computed_rows(catalog_, table)).first;
    return found->second;
}

std::string database_of(duckdb::ClientContext& context) {
    const auto session = SessionState::of(context);
    return session && session->log ? std::string(session->log->database()) : std::string();
}

std::vector<std::string> search_path_of(duckdb::ClientContext& context) {
    return SessionScope(context).schemas();
}

pgcatalog::Viewer viewer_of(duckdb::ClientContext& context, const SessionCatalog& catalog,
                            std::span<const pgcatalog::Role> roles) {
    pgcatalog::Numbers path;
    for (const std::string& schema : search_path_of(context))
        path.push_back(catalog.catalog().find_schema(schema));
    return {.catalog = catalog.catalog(), .path = std::move(path), .roles = roles};
}

void in_transaction(duckdb::ClientContext& context, const std::function<void()>& work) {
    if (context.transaction.HasActiveTransaction())
        work();
    else
        context.RunFunctionInTransaction(work);
}

}  // namespace dlog::duck
