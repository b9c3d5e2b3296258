/// The names of the default database.
#pragma once

#include <string_view>

namespace dlog::names {

/// Tools connect to `postgres` or `template1` to list or create databases.
[[nodiscard]] constexpr bool is_default_database(std::string_view name) {
    return name == "dlog" || name == "postgres" || name == "template1";
}

}  // namespace dlog::names
