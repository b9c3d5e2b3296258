/// Schemas and databases as topics. The name of such a topic is the prefix of its members
/// (docs/decisions/0065-schemas.md).
#pragma once

#include <string_view>

namespace dlog::schema {

/// `kind` is a result of `object_kind`.
[[nodiscard]] constexpr bool is_namespace_kind(std::string_view kind) {
    return kind == "schema" || kind == "database";
}

/// The schema `a.` does not contain `a..t`, which belongs to the database `a..`.
[[nodiscard]] constexpr bool is_namespace_member(std::string_view topic, std::string_view prefix) {
    return topic.size() > prefix.size() && topic.starts_with(prefix) &&
           (prefix.ends_with("..") || topic[prefix.size()] != '.');
}

}  // namespace dlog::schema
