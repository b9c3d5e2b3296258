/// Selects the database of a new session (docs/guides/sql/databases.md).
#pragma once

#include <string>
#include <string_view>

#include "access/principal.h"
#include "contract/error.h"
#include "node/core.h"
#include "port/task.h"

namespace dlog::supervisor {

[[nodiscard]] bool has_database(const node::Core& core, std::string_view name);

/// Returns `name` if it is a created database that the caller may describe, or an empty string if
/// it selects the default database. Otherwise fails with 3D000. `user` is the name that the client
/// has sent, which libpq also uses as the default name of the database. Fails with 57P03 if this
/// node does not know the database, and no controller says whether it exists.
[[nodiscard]] port::Task<contract::Result<std::string>> select_database(node::Core* core,
                                                                        access::Caller caller,
                                                                        std::string name,
                                                                        std::string user = {});

}  // namespace dlog::supervisor
