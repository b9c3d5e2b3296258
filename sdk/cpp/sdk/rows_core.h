/// Runs SQL statements for the public classes.
#pragma once

#include <initializer_list>
#include <string>

#include "dlog/result.h"
#include "dlog/sql.h"

namespace dlog::sdk {

class Core;

[[nodiscard]] Result<QueryRows> ask(Core* owner, std::string statement,
                                    std::initializer_list<SqlValue> parameters);
/// Like `ask`, for a short internal statement that changes neither data nor session state. Sessions
/// are pooled, because opening one costs more than such a statement.
[[nodiscard]] Result<QueryRows> look_up(Core* owner, std::string statement,
                                        std::initializer_list<SqlValue> parameters);

}  // namespace dlog::sdk
