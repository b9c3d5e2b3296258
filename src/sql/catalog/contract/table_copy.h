/// Transfer of row store files (the rows of tables with a PRIMARY KEY) between nodes.
#pragma once

#include <optional>
#include <string_view>

#include "contract/error.h"

namespace dlog::contract {

/// A streamed copy of a row store file. Not thread-safe.
class TableCopy {
  public:
    virtual ~TableCopy() = default;
    /// Returns the next bytes, valid until the next call, or `nullopt` at the end of the file. An
    /// empty result means that no data is ready yet, and the caller may retry immediately.
    [[nodiscard]] virtual Result<std::optional<std::string_view>> next() = 0;
};

}  // namespace dlog::contract
