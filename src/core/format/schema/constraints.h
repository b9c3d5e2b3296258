/// The `constraints` topic setting: one line per constraint that SQL writes must satisfy. Each line
/// is a name and a definition as in CREATE TABLE, such as `users_email_key UNIQUE (email)`.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/sql_reader.h"

namespace dlog::schema {

inline constexpr std::string_view kConstraintsSetting = "constraints";

/// The topic name suffix of a conflict table: the auxiliary table that detects concurrent writes to
/// a table with UNIQUE or REFERENCES constraints.
inline constexpr std::string_view kConflictTableEnding = "__constraints";

enum class ConstraintKind : std::uint8_t {
    /// Records the primary key's name and column order. The default name is TABLE_pkey.
    kPrimaryKey,
    /// Backed by the entry with the same name in the `indexes` setting, if there is one.
    kUnique,
    kCheck,
    kForeignKey,
    /// `REFERENCED BY orders`: the foreign key with this name in `table` references this table.
    kReferencedBy,
    /// `IDENTITY (id) ALWAYS`: the constraint name is the name of the column's sequence.
    kIdentity,
    /// `UNIQUE INDEX btree (lower(email)) WHERE (active)`: a unique index, or one that the
    /// `indexes` setting cannot express. PostgreSQL's catalog does not list it as a constraint.
    kIndex,
};

/// The referential action when a referenced row is deleted or its key is updated.
enum class KeyAction : std::uint8_t { kNoAction, kRestrict, kCascade, kSetNull, kSetDefault };

struct Constraint {
    std::string name;
    ConstraintKind kind = ConstraintKind::kCheck;
    /// Empty for `kCheck`. For `kIndex`, one entry per key, which is empty for an expression.
    std::vector<std::string> columns = {};
    /// SQL: the condition of a `kCheck`, or the WHERE of a `kIndex`.
    std::string condition = {};

    /// The other table of a foreign key, and its columns. An empty list means its PRIMARY KEY.
    std::string table = {};
    std::vector<std::string> table_columns = {};
    KeyAction on_delete = KeyAction::kNoAction;
    KeyAction on_update = KeyAction::kNoAction;
    bool is_deferrable = false;
    bool is_deferred = false;  ///< INITIALLY DEFERRED

    bool is_always = false;  ///< GENERATED ALWAYS
    /// True for `kUnique` and for a unique `kIndex`.
    bool is_unique = false;
    bool has_equal_nulls = false;  ///< NULLS NOT DISTINCT
    /// For `kIndex` only: the index method, such as "btree", and the SQL of each key.
    std::string method = {};
    std::vector<std::string> keys = {};

    bool operator==(const Constraint&) const = default;
};

/// Parses a constraint definition, without its name. Returns nothing on a syntax error. For a
/// column constraint, which has no column list, pass the column's name as `column`.
[[nodiscard]] std::optional<Constraint> read_constraint(SqlReader& reader,
                                                        std::string_view column = {});
/// Parses an index's parenthesized key list and the optional clauses after it.
[[nodiscard]] bool read_index_keys(SqlReader& reader, Constraint& index);

/// The error message has no final period.
[[nodiscard]] std::expected<std::vector<Constraint>, std::string> parse_constraints(
    std::string_view text);
[[nodiscard]] std::string constraints_text(const std::vector<Constraint>& constraints);
/// The definition without the name, as `pg_get_constraintdef` returns it.
[[nodiscard]] std::string constraint_definition(const Constraint& constraint);

}  // namespace dlog::schema
