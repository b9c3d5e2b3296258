/// Binds the names that a client writes to full names, so that all later stages, and all stored
/// SQL, see only topic names. The parsers find the names: `statements/parser` those of DLog's own
/// statements, and `translate/scopes/object_names.h` those in DuckDB's trees.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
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
    kTentative,  ///< the name may have another meaning, unless such an object exists
};

/// `[[database.]schema.]object`, without quotes. Unquoted parts are in lowercase.
using Parts = std::vector<std::string>;

/// Whether the name is qualified with `pg_temp` or `temp`.
[[nodiscard]] bool has_temporary_schema(std::span<const std::string> parts);

/// Resolves the names of one statement, and remembers the results.
class Binder {
  public:
    /// `scope` must outlive it.
    explicit Binder(const Scope& scope);

    /// Whether the scope is the default database with only the schema `public`.
    [[nodiscard]] bool is_default() const { return is_default_; }
    /// Whether this is a full name already, which needs no lookup.
    [[nodiscard]] bool is_full(const Parts& parts) const;
    /// Returns nothing for a name that the engine resolves itself. Fails as `Scope::resolve`.
    [[nodiscard]] contract::Result<std::optional<Name>> resolve(Kind kind, Role role,
                                                                const Parts& parts);
    /// Like `resolve`, but also returns nothing if the name can stay as it is written.
    [[nodiscard]] contract::Result<std::optional<std::string>> full_name(Kind kind, Role role,
                                                                         const Parts& parts);
    [[nodiscard]] const Scope& scope() const { return scope_; }

    /// Whether all names so far have the same meaning in that scope.
    [[nodiscard]] bool holds_in(const Scope& scope) const;
    /// Differs between two binders of one text if its meaning does.
    [[nodiscard]] std::string fingerprint() const;

  private:
    const Scope& scope_;
    const bool is_default_;
    std::map<std::tuple<Kind, Role, Parts>, std::optional<Name>> resolved_;
};

/// A place in a query or expression that names a stored object.
struct Reference {
    enum class Form : std::uint8_t {
        kPlain,
        kUnaliased,   ///< a table without an alias, in a place where it may have one
        kLiteral,     ///< a string with a name in SQL syntax, as in `nextval('s')`
        kRawLiteral,  ///< a string with a topic name, as in `cypher('g')`
        // The forms above name one object.
        kColumn,      ///< the `schema.table` of `schema.table.column` or `schema.table.*`
        kRegclass,    ///< the string of `'name'::regclass`, which is resolved when it is evaluated
        kQuery,       ///< the argument of `query`, which is the only part
        kComputed,    ///< an expression that computes the name of a sequence
        kUnbindable,  ///< a construct with hidden names, which the only part describes
    };
    static constexpr std::size_t kNowhere = std::string::npos;

    /// The bytes of the name, including its qualifiers. The parser drops some positions.
    std::size_t begin = kNowhere;
    std::size_t end = kNowhere;
    Parts parts = {};
    Kind kind = Kind::kRelation;
    Form form = Form::kPlain;
    Role role = Role::kUse;
    std::string alias = {};  ///< of a table, in the parser's spelling
};

/// A query or expression with its references, in order. These include built-in functions and types,
/// but no WITH query.
struct ReferencingSql {
    /// It may have more quotes than the text that was parsed.
    std::string text;
    std::vector<Reference> references = {};
};

/// The full name and alias that replace a reference.
struct Binding {
    std::optional<std::string> topic = {};
    /// The name keeps `public.`, which distinguishes it from a temporary table.
    bool is_in_public = false;
    /// The alias that a table gets, or the new qualifier of a column. Empty if there is none.
    std::string alias = {};
};

/// Returns one binding for each reference of `sql`. A table keeps its own name as an alias if the
/// statement mentions that name elsewhere. An error has the position of its reference.
[[nodiscard]] contract::Result<std::vector<Binding>> bind(std::string_view sql,
                                                          std::span<const Reference> references,
                                                          Binder& binder);

/// Returns the SQL for a binding that has a topic.
[[nodiscard]] std::string bound_name(const Binding& binding);

/// Returns the text in which each reference that `replacement` returns a text for is replaced.
[[nodiscard]] std::string with_references_replaced(
    const ReferencingSql& sql,
    const std::function<std::optional<std::string>(const Reference&)>& replacement);

/// Turns the full names of stored SQL back into `schema.object`, for catalogs and dumps. An
/// unqualified name gets `public.` if `needs_public` holds for it.
[[nodiscard]] std::string unbind(const ReferencingSql& sql, const HasNamespace& exists,
                                 const std::function<bool(const Reference&)>& needs_public);

}  // namespace dlog::names
