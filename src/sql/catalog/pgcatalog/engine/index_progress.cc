#include "pgcatalog/engine/index_progress.h"

#include <mutex>
#include <utility>

#include <duckdb/storage/object_cache.hpp>

#include "pgcatalog/engine/node_calls.h"
#include "pgcatalog/engine/session_catalog.h"

namespace dlog::duck {

struct IndexProgress::Builds : duckdb::ObjectCacheEntry {
    // NOLINTNEXTLINE(readability-identifier-naming): DuckDB requires this name.
    static std::string ObjectType() { return "dlog_index_builds"; }
    std::string GetObjectType() override { return ObjectType(); }
    /// An entry without a size is never evicted.
    duckdb::optional_idx GetEstimatedCacheMemory() const override { return {}; }

    static duckdb::shared_ptr<Builds> of(duckdb::ClientContext& context) {
        return duckdb::ObjectCache::GetObjectCache(context).GetOrCreate<Builds>(ObjectType());
    }

    std::mutex mutex;
    std::list<Build> running;
};

IndexProgress::IndexProgress(duckdb::ClientContext& context, std::int32_t process_id,
                             std::string table, std::string index)
    : builds_(Builds::of(context)) {
    const std::lock_guard lock(builds_->mutex);
    build_ = builds_->running.insert(builds_->running.end(),
                                     {process_id, std::move(table), std::move(index)});
}

IndexProgress::~IndexProgress() {
    const std::lock_guard lock(builds_->mutex);
    builds_->running.erase(build_);
}

void IndexProgress::update(std::int64_t done, std::int64_t total) {
    const std::lock_guard lock(builds_->mutex);
    build_->done = done;
    build_->total = total;
}

namespace {

NodeRows index_progress_rows(duckdb::ClientContext& context) {
    using duckdb::Value;
    const auto visible = SessionCatalog::of(context);
    const auto builds = IndexProgress::Builds::of(context);
    const std::lock_guard lock(builds->mutex);
    NodeRows rows;
    for (const IndexProgress::Build& build : builds->running) {
        const auto* const table = visible->catalog().of_topic(build.table);
        if (table == nullptr) continue;
        const auto* const index = visible->catalog().find(table->schema, build.index);
        rows.push_back({Value::INTEGER(build.process_id), Value::BIGINT(table->oid),
                        Value::BIGINT(index != nullptr ? index->oid : 0),
                        Value::BIGINT(build.total), Value::BIGINT(build.done)});
    }
    return rows;
}

}  // namespace

void add_index_progress_table(duckdb::DatabaseInstance& database) {
    const duckdb::LogicalType number = duckdb::LogicalType::BIGINT;
    add_node_table(database, {"dlog_index_builds",
                              {{"pid", duckdb::LogicalType::INTEGER},
                               {"relid", number},
                               {"index_relid", number},
                               {"tuples_total", number},
                               {"tuples_done", number}},
                              index_progress_rows,
                              /*needs_node=*/false});
}

}  // namespace dlog::duck
