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
/// Like `ask`, for a short statement of the library's own that changes nothing, not even its
/// session. Opening a session costs more than such a statement, so the next one uses it again.
[[nodiscard]] Result<QueryRows> look_up(Core* owner, std::string statement,
                                        std::initializer_list<SqlValue> parameters);

}  // namespace dlog::sdk
