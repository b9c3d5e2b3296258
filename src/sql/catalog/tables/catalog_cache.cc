#include "tables/catalog_cache.h"

#include <cstddef>
#include <utility>

namespace dlog::duck {
namespace {

/// The cache is cleared when it reaches this many tables.
constexpr std::size_t kTablesMax = 64;

}  // namespace

std::shared_ptr<LogTable> CatalogCache::find(
    const contract::TopicPtr& topic, Columns columns, bool has_plain_names,
    const std::function<std::unique_ptr<LogTable>()>& make) {
    std::tuple key(topic->name, columns, has_plain_names);
    std::unique_lock lock(mutex_);
    const auto known = tables_.find(key);
    if (known != tables_.end() && known->second->topic() == topic) return known->second;
    // Unlock first, because `make` looks up types in the catalog.
    lock.unlock();
    const std::shared_ptr<LogTable> table = make();
    lock.lock();
    if (tables_.size() >= kTablesMax) tables_.clear();
    tables_.insert_or_assign(std::move(key), table);
    return table;
}

}  // namespace dlog::duck
