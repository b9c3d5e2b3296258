/// The files in which engines keep the rows of tables with a PRIMARY KEY, on their way between
/// nodes.
#pragma once

#include <optional>
#include <string_view>

#include "contract/error.h"

namespace dlog::contract {

/// A copy of such a file. For one thread at a time.
class TableCopy {
  public:
    virtual ~TableCopy() = default;
    /// The next bytes of the file, which live until the next call; nothing at its end. They are
    /// empty if more is to come, but not yet: the caller may ask again at once.
    [[nodiscard]] virtual Result<std::optional<std::string_view>> next() = 0;
};

}  // namespace dlog::contract
