/// Converts between OIDs and object names, for `regclass`, `regtype` and the other OID alias types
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

/// The SQL type name of each `ObjectKind`, in enum order.
inline constexpr std::array<std::string_view, 9> kObjectTypes = {
    "regclass",    "regtype",      "regproc", "regprocedure", "regoper",
    "regoperator", "regnamespace", "regrole", "regcollation"};

/// Returns the object's SQL name, or the numeric OID if the object does not exist.
[[nodiscard]] std::string object_name(const Viewer& viewer, ObjectKind kind, Oid oid);
/// Accepts an SQL name or a numeric OID.
[[nodiscard]] contract::Result<Oid> find_object(const Viewer& viewer, ObjectKind kind,
                                                std::string_view text);

/// Whether the unqualified name resolves to this relation.
[[nodiscard]] bool is_visible(const Viewer& viewer, const Relation& relation);
/// Returns the name, schema-qualified if necessary.
[[nodiscard]] std::string relation_name(const Viewer& viewer, const Relation& relation);
[[nodiscard]] std::string qualified_name(const Catalog& catalog, const Relation& relation);
/// These two are for the members of `Catalog::objects`.
[[nodiscard]] bool is_visible(const Viewer& viewer, const Object& object);
[[nodiscard]] std::string object_name(const Viewer& viewer, const Object& object);
/// Resolves the SQL name of a function, or else of a type. Returns null if there is none.
[[nodiscard]] const Object* find_stored(const Viewer& viewer, std::string_view text,
                                        bool is_function);

/// Like `type_name`, but also handles table row types.
[[nodiscard]] std::optional<std::string> format_type(const Viewer& viewer, Oid type,
                                                     std::optional<std::int64_t> modifier = {});

}  // namespace dlog::pgcatalog
