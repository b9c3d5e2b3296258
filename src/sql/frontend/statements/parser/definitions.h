/// The syntax trees of the statements that `ddl` executes. Names of stored objects are full names
/// (names/binding.h). Types, expressions and queries are SQL text, for DuckDB's parser.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "schema/constraints.h"
#include "schema/generated.h"
#include "schema/indexes.h"
#include "schema/sequence.h"

namespace dlog::parser {

enum class ObjectKind : std::uint8_t {
    kTable,  ///< also a stream, and in COMMENT any relation
    kView,
    kMaterializedView,
    kContinuousQuery,
    kExternalTable,
    kExternalLocation,
    kSequence,
    kIndex,
    kType,  ///< an enum or a domain
    kSchema,
    kDatabase,
    kExtension,
    kColumn,
    kConstraint,
};

struct Role {
    std::string name = {};  ///< empty for CURRENT_USER
};

/// An item of `WITH (name = value, ...)`.
struct Setting {
    std::string name;
    std::string value = "true";
    bool is_expression = false;  ///< `value` is SQL, such as `7 * 86400000`.
};

struct Identity {
    bool is_always = false;
    schema::SequenceOptions options = {};
};

struct Column {
    std::string name;
    std::string type = {};
    bool is_required = false;
    std::string default_value = {};
    std::string member = {};
    std::optional<schema::Generation> generation = {};
    std::optional<Identity> identity = {};
    std::vector<schema::Constraint> constraints = {};
};

struct Like {
    std::string source;
    /// The included parts, by their lowercase keywords.
    std::set<std::string_view> parts = {};
};

// ---- CREATE

struct CreateTable {
    enum class Kind : std::uint8_t { kTable, kStream, kTemporary };

    std::string name = {};
    Kind kind = Kind::kTable;
    bool is_optional = false;  ///< IF NOT EXISTS, and in other statements IF EXISTS
    std::vector<std::variant<Column, schema::Constraint, Like>> elements = {};
    std::vector<Setting> settings = {};
    bool drops_at_commit = false;
};

struct CreateIndex {
    std::string table = {};
    bool is_optional = false;
    /// The name, which may be empty, the method and uniqueness. Also the keys and the condition,
    /// unless it is a search index.
    schema::Constraint definition = {};
    std::string label = {};  ///< of a property index
    std::optional<schema::Index> search = {};
};

struct CreateView {
    std::string name = {};
    bool replaces = false;
    bool is_optional = false;
    std::vector<std::string> columns = {};
    std::string query = {};
};

struct CreateSequence {
    std::string name = {};
    bool is_temporary = false;
    bool is_optional = false;
    schema::SequenceOptions options = {};
};

struct CreateSchema {
    std::string name = {};  ///< empty if the schema is named after its owner
    bool is_optional = false;
    std::optional<Role> owner = {};
};

struct CreateDatabase {
    std::string name = {};
    std::optional<Role> owner = {};
    /// In lowercase. CONNECTION LIMIT is `limit`.
    std::vector<Setting> options = {};
};

struct CreateEnum {
    std::string name = {};
    bool is_optional = false;
    std::vector<std::string> labels = {};
};

/// NOT NULL or CHECK.
struct DomainConstraint {
    std::string name = {};       ///< may be empty
    std::string condition = {};  ///< empty for NOT NULL
    bool is_valid = true;        ///< false for NOT VALID
};

struct CreateDomain {
    std::string name = {};
    std::string base = {};
    std::string default_value = {};
    std::vector<DomainConstraint> constraints = {};
};

struct CreateExtension {
    std::string name;
};

// ---- The actions of ALTER. For a domain, `column` is empty.

struct Rename {
    std::string name;
};
struct SetOwner {
    Role owner;
};
struct SetSettings {
    std::vector<Setting> settings;
};
struct AddRowIds {};
/// Dumps have actions that tune PostgreSQL's storage, planner or replication. They change no
/// result.
struct Tune {
    std::string column = {};  ///< may be empty
};

struct AddColumn {
    bool is_optional = false;
    Column column;
};
struct DropColumn {
    bool is_optional = false;
    std::string column;
    bool cascades = false;
};
struct RenameColumn {
    std::string from;
    std::string to;
};
struct SetType {
    std::string column;
    std::string type;
    std::string value = {};  ///< the expression of USING, or empty
};
struct SetNotNull {
    std::string column;
    bool is_required = true;  ///< false for DROP NOT NULL
};
struct SetDefault {
    std::string column;
    std::string value = {};  ///< empty for DROP DEFAULT
};
struct SetExpression {
    std::string column;
    std::string expression = {};  ///< empty for DROP EXPRESSION
    bool is_optional = false;
};
struct AddIdentity {
    std::string column;
    Identity identity;
};
struct AlterIdentity {
    std::string column;
    std::optional<bool> is_always = {};
    schema::SequenceOptions options = {};
};
struct DropIdentity {
    std::string column;
    bool is_optional = false;
};

struct AddConstraint {
    schema::Constraint constraint;
    bool is_valid = true;  ///< false for NOT VALID
};
struct DropConstraint {
    bool is_optional = false;
    std::string name;
    bool cascades = false;
};
struct RenameConstraint {
    std::string from;
    std::string to;
};
struct ValidateConstraint {
    std::string name;
};

/// ADD VALUE
struct AddLabel {
    bool is_optional = false;
    std::string label;
    std::optional<std::string> neighbor = {};
    bool is_after = false;
};

using Action =
    std::variant<Rename, SetOwner, SetSettings, AddRowIds, Tune, AddColumn, DropColumn,
                 RenameColumn, SetType, SetNotNull, SetDefault, SetExpression, AddIdentity,
                 AlterIdentity, DropIdentity, AddConstraint, DropConstraint, RenameConstraint,
                 ValidateConstraint, AddLabel, DomainConstraint, schema::SequenceOptions>;

// ---- Other statements

struct Alter {
    ObjectKind kind = ObjectKind::kTable;
    bool is_optional = false;
    std::string name = {};
    /// Not empty. Only a table can have several.
    std::vector<Action> actions = {};

    /// Null if the first action is of another type.
    template <class T>
    [[nodiscard]] const T* first() const {
        return std::get_if<T>(&actions.front());
    }
};

struct Drop {
    ObjectKind kind = ObjectKind::kTable;
    bool is_optional = false;
    std::vector<std::string> names = {};
    bool cascades = false;
    bool purges = false;     ///< DROP TABLE ... PURGE
    bool is_forced = false;  ///< DROP DATABASE ... WITH (FORCE)
};

struct Undrop {
    std::string name;
    std::string new_name = {};  ///< may be empty
};

struct Truncate {
    std::vector<std::string> names;
    bool restarts_identity = false;
    bool cascades = false;
};

struct Comment {
    ObjectKind kind = ObjectKind::kTable;
    std::string name = {};  ///< For a column or a constraint, that of its table.
    std::string part = {};  ///< the column or the constraint
    std::string text = {};  ///< empty for NULL
};

/// ANALYZE, VACUUM, REINDEX, and the statements about the server of a dump's foreign tables.
struct Maintain {
    /// Each table with its listed columns.
    std::vector<std::pair<std::string, std::vector<std::string>>> targets = {};
    bool is_writing = false;  ///< A read-only transaction rejects it.
};

struct SetConstraints {
    std::vector<std::string> names = {};  ///< empty for ALL
    bool is_deferred = false;
};

using Definition = std::variant<CreateTable, CreateIndex, CreateView, CreateSequence, CreateSchema,
                                CreateDatabase, CreateEnum, CreateDomain, CreateExtension, Alter,
                                Drop, Undrop, Truncate, Comment, Maintain, SetConstraints>;

}  // namespace dlog::parser
