/// Binds the names in SQL text to full names. A session binds each statement of its client first,
/// so all later stages, and all stored SQL, see only topic names:
///
///     SELECT orders.id FROM staging.orders
///     SELECT orders.id FROM "staging.orders" AS "orders"
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"
#include "names/scope.h"

namespace dlog::names {

/// A name of a stored object in SQL text.
struct Reference {
    enum class Form : std::uint8_t {
        kPlain,
        kUnaliased,  ///< a table without an alias, in a place where it may have one
        kColumn,     ///< the `schema.table` of `schema.table.column`
        kLiteral,    ///< a string that holds a name, as in `nextval('s')`
        kRawLiteral  ///< a string that holds a topic name without quotes, as in `cypher('g')`
    };

    /// The bytes of the name, including its qualifiers.
    std::size_t begin = 0;
    std::size_t end = 0;
    /// Without quotes. Unquoted parts are in lowercase.
    std::vector<std::string> parts = {};
    Kind kind = Kind::kRelation;
    Form form = Form::kPlain;
    /// The statement creates the object.
    bool is_new = false;
    /// The statement says IF EXISTS.
    bool is_optional = false;
};

/// Finds the references of one statement or expression, in order. The names of common table
/// expressions are left out. Every call and cast is listed, whether or not it is built in.
[[nodiscard]] std::vector<Reference> find_references(std::string_view sql);

/// Returns the text with full names. A name that is its own full name stays as it is written. A
/// function becomes `"staging.total"(...)`, without `kFunctionEnding`. Fails as `Scope::resolve`.
[[nodiscard]] contract::Result<std::string> bind(std::string_view sql,
                                                 std::span<const Reference> references,
                                                 const Scope& scope);
[[nodiscard]] contract::Result<std::string> bind(std::string_view sql, const Scope& scope);

/// Turns the full names of bound SQL back into `schema.object`, for catalogs and dumps. With
/// `qualifies_public`, unqualified relations get `public.`.
[[nodiscard]] std::string unbind(std::string_view sql, const HasNamespace& exists,
                                 bool qualifies_public = false);

}  // namespace dlog::names
