/// The setting `constraints` of a topic: one line for each rule that SQL's writes are held to. A
/// line is a name and what follows it in CREATE TABLE, such as `users_email_key UNIQUE (email)`.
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

/// A table with UNIQUE or REFERENCES has a companion: the topic of its name with this ending.
inline constexpr std::string_view kCompanionEnding = "__constraints";

enum class ConstraintKind : std::uint8_t {
    /// Gives the key its name and order. Without such a line it is called TABLE_pkey.
    kPrimaryKey,
    /// The line of this name in the setting `indexes` is its index, if there is one.
    kUnique,
    kCheck,
    kForeignKey,
    /// `REFERENCED BY orders`: the foreign key of this name in `table` points here.
    kReferencedBy,
    /// `IDENTITY (id) ALWAYS`: the name is that of the column's sequence.
    kIdentity,
    /// `UNIQUE INDEX btree (lower(email)) WHERE (active)`: an index that is unique, or that the
    /// setting `indexes` cannot hold. It is no constraint in PostgreSQL's catalog.
    kIndex,
};

/// The fate of rows whose referenced row goes, or gets another key.
enum class KeyAction : std::uint8_t { kNoAction, kRestrict, kCascade, kSetNull, kSetDefault };

struct Constraint {
    std::string name;
    ConstraintKind kind = ConstraintKind::kCheck;
    /// Empty for `kCheck`. Of a `kIndex` one for each of `keys`, which is empty for an expression.
    std::vector<std::string> columns = {};
    /// SQL: the condition of a `kCheck`, or the WHERE of a `kIndex`.
    std::string condition = {};

    /// The other table of a foreign key, and its columns. No columns stand for its PRIMARY KEY.
    std::string table = {};
    std::vector<std::string> table_columns = {};
    KeyAction on_delete = KeyAction::kNoAction;
    KeyAction on_update = KeyAction::kNoAction;
    bool is_deferrable = false;
    bool is_deferred = false;  ///< INITIALLY DEFERRED

    bool is_always = false;  ///< GENERATED ALWAYS
    /// True for `kUnique`, and for a `kIndex` that is.
    bool is_unique = false;
    bool has_equal_nulls = false;  ///< NULLS NOT DISTINCT
    /// Only a `kIndex` has these: its method, such as "btree", and the SQL of its keys.
    std::string method = {};
    std::vector<std::string> keys = {};

    bool operator==(const Constraint&) const = default;
};

/// Takes a constraint without its name. Returns nothing if the words are none. `column` is that of
/// a constraint within a column's definition, which lists no columns of its own.
[[nodiscard]] std::optional<Constraint> read_constraint(SqlReader& reader,
                                                        std::string_view column = {});
/// Takes the keys of an index in their brackets, and what may follow them.
[[nodiscard]] bool read_index_keys(SqlReader& reader, Constraint& index);

/// The error is a sentence without a full stop.
[[nodiscard]] std::expected<std::vector<Constraint>, std::string> parse_constraints(
    std::string_view text);
[[nodiscard]] std::string constraints_text(const std::vector<Constraint>& constraints);
/// The line without the name, as `pg_get_constraintdef` returns it.
[[nodiscard]] std::string constraint_definition(const Constraint& constraint);

}  // namespace dlog::schema
