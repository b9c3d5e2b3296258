/// The names that oids stand for, and back: what `regclass`, `regtype` and their kin do
/// (PostgreSQL 15 §8.19).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "contract/error.h"
#include "pgcatalog/catalog.h"

namespace dlog::pgcatalog {

enum class ObjectKind : std::uint8_t {
    kRelation,
    kType,
    kFunction,
    kFunctionWithArguments,
    kOperator,
    kOperatorWithArguments,
    kSchema,
    kRole,
    kCollation,
};

/// The name of the type of each `ObjectKind`, in their order.
inline constexpr std::array<std::string_view, 9> kObjectTypes = {
    "regclass",    "regtype",      "regproc", "regprocedure", "regoper",
    "regoperator", "regnamespace", "regrole", "regcollation"};

/// The name as SQL writes it. For an object that is not there, it is the number.
[[nodiscard]] std::string object_name(const Viewer& viewer, ObjectKind kind, Oid oid);
/// Takes a name as SQL writes it, or a number.
[[nodiscard]] contract::Result<Oid> find_object(const Viewer& viewer, ObjectKind kind,
                                              std::string_view text);

/// Whether the name alone finds the relation.
[[nodiscard]] bool is_visible(const Viewer& viewer, const Relation& relation);
/// With the schema if the name alone would not find it.
[[nodiscard]] std::string relation_name(const Viewer& viewer, const Relation& relation);
[[nodiscard]] std::string qualified_name(const Relation& relation);

/// Like `type_name`, but it also knows the types of the tables' rows.
[[nodiscard]] std::optional<std::string> format_type(const Viewer& viewer, Oid type,
                                                     std::optional<std::int64_t> modifier = {});

}  // namespace dlog::pgcatalog
