/// Topics as PostgreSQL's relations: tables, views, sequences and indexes, each with its oid.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "contract/log.h"
#include "pgcatalog/rows.h"
#include "pgcatalog/types.h"
#include "schema/constraints.h"
#include "schema/sequence.h"
#include "schema/user_types.h"
#include "statements/names/binding.h"
#include "statements/names/names.h"

namespace dlog::pgcatalog {

/// The default database, and the role that owns it and every object that has no other owner.
inline constexpr std::string_view kDatabase = "dlog";
/// pgAdmin treats a database with a smaller OID as a system database, and hides it.
inline constexpr Oid kDatabaseOid = 16384;
inline constexpr std::string_view kOwner = "dlog";
inline constexpr Oid kOwnerOid = 10;

inline constexpr Oid kCatalogSchema = 11;
inline constexpr Oid kPublicSchema = 2200;
/// With any other comment, `pg_dump` would write one for the schema.
inline constexpr std::string_view kPublicComment = "standard public schema";
/// The schema in which each session sees its own temporary tables.
inline constexpr Oid kTemporarySchema = 16001;
/// The access method of graph property indexes.
inline constexpr Oid kPropertyMethod = 16000;

/// These two know only the built-in schemas, and return an empty name or 0 for others.
[[nodiscard]] std::string_view schema_name(Oid schema);
[[nodiscard]] Oid find_schema(std::string_view name);
/// `database` is empty for the default database.
[[nodiscard]] Oid database_oid(std::string_view database);

/// A topic with the setting `sql.object`: a database, schema, type or function.
struct Object {
    contract::TopicPtr topic;
    Oid oid = 0;
    /// The schema of a type or function.
    Oid schema = 0;
    std::string name = {};  ///< without its namespace, and without `names::kFunctionEnding`
    std::string owner = {};
    std::string comment = {};
    /// Set for an enum or domain, with the OIDs of its labels or constraints.
    std::optional<schema::UserType> type = {};
    Numbers parts = {};
};

/// A topic, or a temporary table described as one, plus metadata that only the engine has.
struct RelationSource {
    contract::TopicPtr topic;
    bool is_temporary = false;
    /// Set for a view: its columns. Empty if its query has an error.
    std::optional<std::vector<contract::Field>> view_columns = {};
    /// The tables that the view reads, and its query with schema-qualified table names.
    Texts reads = {};
    std::string qualified_view = {};
    Texts options = {};  ///< see `Relation::options`
    /// The topic as it is stored, if `topic` has other names in its SQL.
    contract::TopicPtr stored = nullptr;
};

struct Attribute {
    std::string name;
    Type type;
    bool is_required = false;
    /// As PostgreSQL prints it; empty if there is none.
    std::string default_value = {};
    Oid default_oid = 0;
    /// 'a' for GENERATED ALWAYS, 'd' for BY DEFAULT, else 0.
    char identity = 0;
    /// 's' for a generated column, else 0. `default_value` then holds the expression.
    char generated = 0;
    /// The sequence that belongs to the column, if there is one.
    Oid sequence = 0;
    /// An enum, a domain or an array of one, for which `type` is only the representation. Else 0.
    Oid user_type = 0;
    std::string comment = {};
};

struct IndexKey {
    /// The number of the column; 0 for an expression.
    std::int64_t column = 0;
    /// SQL text of the column or expression, and of the operator class if one is named.
    std::string text = {};
    std::string operators = {};
    bool is_descending = false;
    bool has_nulls_first = false;
};

struct Index {
    Oid table = 0;
    std::string method = "btree";
    std::string label = {};  ///< as `schema::Index::label`
    std::vector<IndexKey> keys = {};
    std::string condition = {};
    bool is_unique = false;
    bool is_primary = false;
    bool has_equal_nulls = false;
    bool is_deferrable = false;
    /// The constraint that the index backs; 0 for a standalone index.
    Oid constraint = 0;
};

struct Constraint {
    Oid oid = 0;
    Oid table = 0;
    /// A primary key, unique, check or foreign key constraint. A foreign key lists the referenced
    /// columns.
    schema::Constraint rule;
    Numbers columns = {};
    /// The backing index, or the referenced index for a foreign key.
    Oid index = 0;
    Oid other_table = 0;
    Numbers other_columns = {};
    std::string comment = {};
};

/// The letters of `pg_class.relkind`.
enum class Kind : char {
    kTable = 'r',
    kView = 'v',
    kMaterializedView = 'm',
    kForeignTable = 'f',  ///< an external table
    kSequence = 'S',
    kIndex = 'i',
};

struct Relation {
    Oid oid = 0;
    std::string name;
    Oid schema = kPublicSchema;
    Kind kind = Kind::kTable;
    std::string topic = {};  ///< empty for an index, and for a temporary or system relation
    std::string owner = std::string(kOwner);
    std::vector<Attribute> columns = {};
    /// The row type and its array type; 0 for sequences and indexes.
    Oid row_type = 0;
    Oid array_type = 0;
    std::string comment = {};
    bool has_index = false;
    /// The table has a foreign key or is referenced by one. Tools look for foreign keys only on
    /// tables with triggers.
    bool has_triggers = false;
    std::int64_t check_count = 0;

    /// Set for views. PostgreSQL stores a view's query as a rewrite rule, which has an OID.
    std::string query = {};
    std::string qualified_query = {};
    Oid rule = 0;
    /// The options of a stream, a materialized view or a foreign table, each as `name=value`.
    Texts options = {};
    Numbers reads = {};
    std::optional<schema::Sequence> sequence = {};
    std::optional<Index> index = {};

    /// Returns the 1-based column number, or 0 if there is no such column.
    [[nodiscard]] std::int64_t column_number(std::string_view column) const;
    [[nodiscard]] const Attribute* column(std::int64_t number) const;
    /// It belongs to `pg_catalog` or `information_schema`.
    [[nodiscard]] bool is_system() const { return oid < kDatabaseOid; }
};

/// The tables and views of `pg_catalog` and `information_schema`.
[[nodiscard]] const std::vector<Relation>& system_relations();
/// Returns null if the schema has none of this name.
[[nodiscard]] const Relation* find_system_relation(std::string_view schema, std::string_view name);

/// Parses a stored query or expression.
using FindReferences = names::ReferencingSql (*)(std::string_view sql);

/// An immutable snapshot of all relations that are visible to one session.
class Catalog {
  public:
    /// `database` is as in `Log::database`. `sources` must not have members of other databases.
    /// Without `find_references`, stored SQL appears to have none.
    explicit Catalog(std::span<const RelationSource> sources, std::string database = {},
                     FindReferences find_references = nullptr);
    Catalog(const Catalog&) = delete;
    Catalog& operator=(const Catalog&) = delete;

    /// Includes the system relations.
    [[nodiscard]] const std::vector<const Relation*>& relations() const { return all_; }
    [[nodiscard]] const std::vector<Constraint>& constraints() const { return constraints_; }
    /// The created databases, the created schemas of this one, and its types and functions.
    [[nodiscard]] const std::vector<Object>& databases() const { return databases_; }
    [[nodiscard]] const std::vector<Object>& schemas() const { return schemas_; }
    [[nodiscard]] const std::vector<Object>& objects() const { return objects_; }
    [[nodiscard]] const std::string& database() const { return database_; }
    [[nodiscard]] std::string_view database_name() const {
        return database_.empty() ? kDatabase : database_;
    }
    [[nodiscard]] bool has_temporary() const { return has_temporary_; }
    /// Changes whenever any relation's definition does. Exposed as `xmin`.
    [[nodiscard]] std::int64_t version() const { return version_; }

    /// Like the free functions, but for created schemas too.
    [[nodiscard]] std::string_view schema_name(Oid schema) const;
    [[nodiscard]] Oid find_schema(std::string_view name) const;
    [[nodiscard]] names::Name split(std::string_view topic) const;
    [[nodiscard]] names::ReferencingSql references(std::string_view sql) const;
    /// Replaces the topic names in stored SQL by `schema.object`.
    [[nodiscard]] std::string unbind(std::string_view sql, bool qualifies_public = false) const;

    /// These lookups return null if the object does not exist.
    [[nodiscard]] const Relation* relation(Oid oid) const;
    [[nodiscard]] const Relation* find(Oid schema, std::string_view name) const;
    [[nodiscard]] const Relation* of_topic(std::string_view topic) const;
    [[nodiscard]] const Constraint* constraint(Oid oid) const;
    /// The relation whose `row_type`, `array_type` or `rule` this is.
    [[nodiscard]] const Relation* owner_of(Oid oid) const;

  private:
    friend class CatalogMaker;

    [[nodiscard]] names::HasNamespace has_namespace() const;

    std::string database_;
    FindReferences find_references_;
    std::set<std::string> namespaces_;  ///< their topics
    std::vector<Object> databases_;
    std::vector<Object> schemas_;
    std::vector<Object> objects_;
    std::map<Oid, Relation> own_;
    std::vector<const Relation*> all_;
    std::map<std::pair<Oid, std::string_view>, const Relation*> by_name_;
    std::vector<Constraint> constraints_;
    std::unordered_map<Oid, std::size_t> constraint_places_;
    std::unordered_map<Oid, const Relation*> owners_;
    bool has_temporary_ = false;
    std::int64_t version_ = 0;
};

struct Role {
    Oid oid = 0;
    std::string name;
};

/// A session's name resolution context, which determines the names that need schema qualification.
struct Viewer {
    const Catalog& catalog;
    /// The schemas of the search path, in order.
    Numbers path = {kPublicSchema};
    std::span<const Role> roles = {};

    [[nodiscard]] bool sees(Oid schema) const { return std::ranges::count(path, schema) > 0; }
};

}  // namespace dlog::pgcatalog
