#include "tables/catalog_cache.h"

#include <cstddef>
#include <utility>

namespace dlog::duck {
namespace {

/// A session that names more tables begins anew.
constexpr std::size_t kTablesMost = 64;

}  // namespace

std::shared_ptr<LogTable> KeptTables::find(const contract::TopicPtr& topic, Columns columns,
                                           bool has_plain_names,
                                           const std::function<std::unique_ptr<LogTable>()>& make) {
    std::tuple key(topic->name, columns, has_plain_names);
    std::unique_lock lock(mutex_);
    const auto known = tables_.find(key);
    if (known != tables_.end() && known->second->topic() == topic) return known->second;
    // `make` asks the catalog for types.
    lock.unlock();
    const std::shared_ptr<LogTable> table = make();
    lock.lock();
    if (tables_.size() >= kTablesMost) tables_.clear();
    tables_.insert_or_assign(std::move(key), table);
    return table;
}

}  // namespace dlog::duck
