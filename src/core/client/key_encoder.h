/// Spells the keys of key-value calls as their table does, so that `07` finds the row with the
/// BIGINT key 7.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "client/cluster.h"
#include "client/compaction_strategy.h"
#include "client/error.h"
#include "port/task.h"
#include "schema/columns.h"
#include "serde/cdc/table_format.h"

namespace dlog::client {

/// Immutable. It changes no key of a topic without a PRIMARY KEY.
class KeyEncoder {
  public:
    explicit KeyEncoder(const SettingValues& settings = {});

    /// Returns the key as SQL's `_key` shows it. An invalid key stays as it is.
    [[nodiscard]] std::string canonical(std::string_view key) const;
    /// Returns the key of the record that puts or erases the row, which may be `key` itself. For a
    /// put, it fails with kBadRequest if the key is no value of the PRIMARY KEY. A table without
    /// validation may have such rows, so they can be erased.
    [[nodiscard]] Result<std::string> stored(std::string_view key, bool is_put) const;

  private:
    std::vector<schema::Column> columns_;
    cdc::Result<cdc::TableFormatPtr> format_;
};

[[nodiscard]] port::Task<Result<KeyEncoder>> describe_keys(Cluster& cluster, std::string topic,
                                                           Instant deadline);

}  // namespace dlog::client
