/// The catalog's entries that a session uses again, from one statement to the next.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <tuple>

#include "tables/table.h"
#include "contract/log.h"

namespace dlog::duck {

/// A table is kept for as long as the log returns the same object for its topic. The log makes
/// another object after each change. Any thread may call it.
class KeptTables {
  public:
    /// Calls `make` if it has no such table. `has_plain_names` is as in `SessionState`.
    std::shared_ptr<LogTable> find(const contract::TopicPtr& topic, Columns columns,
                                   bool has_plain_names,
                                   const std::function<std::unique_ptr<LogTable>()>& make);

  private:
    std::mutex mutex_;
    std::map<std::tuple<std::string, Columns, bool>, std::shared_ptr<LogTable>> tables_;
};

}  // namespace dlog::duck
