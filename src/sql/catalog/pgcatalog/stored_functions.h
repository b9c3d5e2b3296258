/// SQL functions in `pg_proc` and `information_schema`. Each overload is a function of its own.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "pgcatalog/catalog.h"
#include "statements/routines/routine.h"

namespace dlog::pgcatalog {

inline constexpr Oid kProcedures = 1255;  ///< the OID of `pg_proc`

struct StoredFunction {
    Oid oid = 0;
    const Object* object = nullptr;
    routines::Routine routine = {};
    std::string body = {};  ///< as PostgreSQL prints it
};

/// Returns all functions, or the one whose OID is `only`. Omits invalid definitions.
[[nodiscard]] std::vector<StoredFunction> stored_functions(const Catalog& catalog, Oid only = 0);
[[nodiscard]] std::optional<StoredFunction> find_function(const Catalog& catalog, Oid oid);
/// Resolves `name` or `name(types)`. Returns 0 if there is none, and -1 if there are several.
[[nodiscard]] Oid function_named(const Viewer& viewer, std::string_view text);

/// These implement `pg_get_function_arguments`, `pg_get_function_result`, `pg_get_functiondef` and
/// the output of `regprocedure`.
[[nodiscard]] std::string arguments_of(const Viewer& viewer, const StoredFunction& function,
                                       bool has_defaults);
[[nodiscard]] std::string result_of(const Viewer& viewer, const StoredFunction& function);
[[nodiscard]] std::string definition_of(const Viewer& viewer, const StoredFunction& function);
[[nodiscard]] std::string signature_of(const Viewer& viewer, const StoredFunction& function);

/// The rows of `pg_proc`, and of `routines` and `parameters` in `information_schema`.
[[nodiscard]] Rows procedure_rows(const Catalog& catalog);
[[nodiscard]] Rows routine_rows(const Catalog& catalog);
[[nodiscard]] Rows parameter_rows(const Catalog& catalog);
/// Adds the rows of `pg_depend`, by which `pg_dump` orders its output.
void add_function_dependencies(const Catalog& catalog, Rows& rows);

}  // namespace dlog::pgcatalog
