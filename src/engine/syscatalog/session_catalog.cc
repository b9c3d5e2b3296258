#include "syscatalog/session_catalog.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/sql_lexer.h"
#include "contract/client.h"
#include "duck/errors.h"
#include "pgcatalog/tables.h"
#include "syscatalog/catalog_sources.h"
#include "tables/catalog.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using CatalogPtr = std::shared_ptr<SessionCatalog>;
using pgcatalog::RelationSource;

/// The columns of a stored view are derived from the topics, so they need not be compared.
bool is_same_source(const RelationSource& first, const RelationSource& second) {
    const auto parts = [](const RelationSource& source) {
        const contract::Topic& topic = *source.topic;
        return std::tie(topic.name, topic.fields, topic.is_internal, topic.is_readable, topic.view,
                        topic.indexes, topic.constraints, topic.comments, topic.sequence,
                        topic.live.query, topic.owner, topic.object, source.is_temporary);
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
            return std::make_shared<SessionCatalog>(sources);
        auto& database = duckdb::Catalog::GetCatalog(context, LogCatalog::kDatabase);
        for (auto& topic : value_or_raise(LogTransaction::of(context, database).log().topics()))
            sources.push_back({.topic = std::move(topic)});
        const std::size_t topic_count = sources.size();
        add_temporary_sources(context, sources);
        const bool is_own = sources.size() > topic_count;
        if (!is_own) own_.reset();
        CatalogPtr last = is_own ? own_ : SharedCatalog::instance().get();
        if (last && std::ranges::equal(sources, last->sources(), is_same_source)) return last;
        describe_views(context, std::span(sources).first(topic_count));
        auto made = std::make_shared<SessionCatalog>(std::move(sources));
        if (is_own)
            own_ = made;
        else
            SharedCatalog::instance().set(made);
        return made;
    }

    std::mutex mutex_;
    CatalogPtr current_;
    std::mutex load_mutex_;
    CatalogPtr own_;  ///< the latest catalog, if it has temporary tables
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

std::vector<std::string> search_path_of(duckdb::ClientContext& context) {
    const auto session = SessionState::of(context);
    const auto path =
        session && session->client ? session->client->setting("search_path") : std::nullopt;
    if (!path) return {"public"};
    std::vector<std::string> schemas;
    SqlLexer lexer(*path);
    for (SqlToken token = lexer.next(); token.kind != SqlToken::Kind::kEnd; token = lexer.next()) {
        const std::string name = token.value();
        const pgcatalog::Oid oid = pgcatalog::find_schema(name);
        if (oid != 0 && oid != pgcatalog::kTemporarySchema &&
            std::ranges::count(schemas, name) == 0)
            schemas.push_back(name);
    }
    return schemas;
}

pgcatalog::Viewer viewer_of(duckdb::ClientContext& context, const SessionCatalog& catalog,
                            std::span<const pgcatalog::Role> roles) {
    return {.catalog = catalog.catalog(),
            .sees_public = std::ranges::count(search_path_of(context), "public") > 0,
            .roles = roles};
}

void in_transaction(duckdb::ClientContext& context, const std::function<void()>& work) {
    if (context.transaction.HasActiveTransaction())
        work();
    else
        context.RunFunctionInTransaction(work);
}

}  // namespace dlog::duck
