/// Caches a session's catalog entries across statements.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <tuple>

#include "tables/table.h"

namespace dlog::duck {

/// An entry is valid as long as the log returns the same `Topic` object, which it replaces after
/// each change. Thread-safe.
class CatalogCache {
  public:
    /// Calls `make` on a cache miss. For `has_plain_names`, see `SessionState`.
    std::shared_ptr<LogTable> find(const contract::TopicPtr& topic, Columns columns,
                                   bool has_plain_names,
                                   const std::function<std::unique_ptr<LogTable>()>& make);

  private:
    std::mutex mutex_;
    std::map<std::tuple<std::string, Columns, bool>, std::shared_ptr<LogTable>> tables_;
};

}  // namespace dlog::duck
