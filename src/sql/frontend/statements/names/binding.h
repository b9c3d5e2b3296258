/// Binds the names in SQL text to full names. A session binds each statement of its client first,
/// so all later stages, and all stored SQL, see only topic names:
///
///     SELECT orders.id FROM staging.orders
///     SELECT orders.id FROM "staging.orders" AS "orders"
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"
#include "statements/names/scope.h"

namespace dlog::names {

/// What a statement does with the object that it names.
enum class Role : std::uint8_t {
    kUse,        ///< reads, writes or calls it
    kTarget,     ///< alters or drops it
    kOptional,   ///< like kTarget, with IF EXISTS
    kNew,        ///< creates it
    kSibling,    ///< creates it in the schema of the statement's first object, as RENAME TO does
    kTentative,  ///< the word may have another meaning, unless such an object exists
};

/// A name of a stored object in SQL text.
struct Reference {
    /// The forms before kLiteral are identifiers, and those before kColumn name one object.
    enum class Form : std::uint8_t {
        kPlain,
        kUnaliased,      ///< a table without an alias, in a place where it may have one
        kInserted,       ///< like kUnaliased, for the target of an INSERT
        kLiteral,        ///< a string with a name in SQL syntax, as in `nextval('s')`
        kRawLiteral,     ///< a string with a topic name, as in `cypher('g')`
        kSetSchema,      ///< `SET SCHEMA s`, which is bound to a RENAME TO
        kColumn,         ///< the `schema.table` of `schema.table.column`
        kQuery,          ///< a string with SQL: the body of a function, or the argument of `query`
        kComputedBegin,  ///< the empty range before an expression that computes a sequence name
        kComputedEnd,    ///< the empty range after it
        kUnbindable,     ///< a construct with hidden names, which `parts` describes
    };

    /// The bytes of the name, including its qualifiers.
    std::size_t begin = 0;
    std::size_t end = 0;
    /// Without quotes. Unquoted parts are in lowercase. For a string, its value is the only part.
    std::vector<std::string> parts = {};
    Kind kind = Kind::kRelation;
    Form form = Form::kPlain;
    Role role = Role::kUse;
};

/// Whether the name is qualified with `pg_temp` or `temp`.
[[nodiscard]] bool has_temporary_schema(std::span<const std::string> parts);

/// Finds the references of one statement or expression, in order. The names of common table
/// expressions are left out. Every call and cast is listed, whether or not it is built in.
[[nodiscard]] std::vector<Reference> find_references(std::string_view sql);
/// Returns the strings of `'name'::regclass` and `CAST('name' AS regclass)`, the last first.
[[nodiscard]] std::vector<Reference> find_regclass_literals(std::string_view sql);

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
