/// The parser's access to the names of a client's session.
#pragma once

#include <string>
#include <string_view>

#include "contract/error.h"
#include "statements/names/binding.h"

namespace dlog::parser {

/// Its functions may throw, and the parser lets that pass.
class NameSource {
  public:
    virtual ~NameSource() = default;
    [[nodiscard]] virtual names::Binder& binder() = 0;
    /// Returns a query or expression with full names. An error has its position in `sql`.
    [[nodiscard]] virtual contract::Result<std::string> stored_form(std::string_view sql,
                                                                    bool is_function_body) = 0;
};

}  // namespace dlog::parser
