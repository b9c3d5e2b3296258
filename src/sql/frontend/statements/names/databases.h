/// The names of the default database, and the members of a database.
#pragma once

#include <functional>
#include <span>
#include <string_view>

#include "contract/topic.h"

namespace dlog::names {

/// Tools connect to `postgres` or `template1` to list or create databases.
[[nodiscard]] constexpr bool is_default_database(std::string_view name) {
    return name == "dlog" || name == "postgres" || name == "template1";
}

/// Returns a function that tells whether a topic is in `database`, given all visible `topics`.
[[nodiscard]] std::function<bool(std::string_view topic)> member_test(
    std::span<const contract::TopicPtr> topics, std::string_view database);

}  // namespace dlog::names
