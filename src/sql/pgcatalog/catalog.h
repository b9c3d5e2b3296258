/// Topics as PostgreSQL's relations: tables, views, sequences and indexes, each with its oid.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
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

namespace dlog::pgcatalog {

/// The one database, and the role that owns all in it.
inline constexpr std::string_view kDatabase = "dlog";
/// pgAdmin hides a database with a smaller number: it takes it for one of the system's.
inline constexpr Oid kDatabaseOid = 16384;
inline constexpr std::string_view kOwner = "dlog";
inline constexpr Oid kOwnerOid = 10;

inline constexpr Oid kCatalogSchema = 11;
inline constexpr Oid kPublicSchema = 2200;
/// With any other comment, `pg_dump` would write one for the schema.
inline constexpr std::string_view kPublicComment = "standard public schema";
/// Each session sees its own temporary tables in it.
inline constexpr Oid kTemporarySchema = 16001;
/// The access method of a graph's indexes of properties.
inline constexpr Oid kPropertyMethod = 16000;

/// Empty if there is no such schema.
[[nodiscard]] std::string_view schema_name(Oid schema);
/// 0 if there is no such schema.
[[nodiscard]] Oid find_schema(std::string_view name);

/// A topic, or a temporary table in the form of one, with what only the engine knows of it.
struct RelationSource {
    contract::TopicPtr topic;
    bool is_temporary = false;
    /// It is a view, with these columns. There are none if its query has an error.
    std::optional<std::vector<contract::Field>> view_columns = {};
    /// The tables that the view reads, and its query with the schema before each of them.
    Texts reads = {};
    std::string qualified_view = {};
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
    /// The sequence that belongs to the column, if there is one.
    Oid sequence = 0;
    std::string comment = {};
};

struct IndexKey {
    /// The number of the column; 0 for an expression.
    std::int64_t column = 0;
    /// SQL: the column or the expression, and the class of operators if one is named.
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
    /// The constraint that it serves; 0 if it was made by itself.
    Oid constraint = 0;
};

struct Constraint {
    Oid oid = 0;
    Oid table = 0;
    /// One of the four kinds that PostgreSQL has. A foreign key names the other table's columns.
    schema::Constraint rule;
    Numbers columns = {};
    /// Its own index, or the one that a foreign key points at.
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
    kSequence = 'S',
    kIndex = 'i',
};

struct Relation {
    Oid oid = 0;
    std::string name;
    Oid schema = kPublicSchema;
    Kind kind = Kind::kTable;
    std::vector<Attribute> columns = {};
    /// The types of its rows and of arrays of them; 0 for sequences and indexes.
    Oid row_type = 0;
    Oid array_type = 0;
    std::string comment = {};
    bool has_index = false;
    /// It has a foreign key, or one points at it. Tools look for these only if it has triggers.
    bool has_triggers = false;
    std::int64_t check_count = 0;

    /// Of a view. PostgreSQL keeps its query as a rule, which has an oid.
    std::string query = {};
    std::string qualified_query = {};
    Oid rule = 0;
    Numbers reads = {};
    std::optional<schema::Sequence> sequence = {};
    std::optional<Index> index = {};

    /// The number of a column, from 1 on; 0 if there is none.
    [[nodiscard]] std::int64_t column_number(std::string_view column) const;
    [[nodiscard]] const Attribute* column(std::int64_t number) const;
    /// It belongs to `pg_catalog` or `information_schema`.
    [[nodiscard]] bool is_system() const {
        return schema != kPublicSchema && schema != kTemporarySchema;
    }
};

/// The tables and views of `pg_catalog` and `information_schema`.
[[nodiscard]] const std::vector<Relation>& system_relations();
/// Returns null if the schema has none of this name.
[[nodiscard]] const Relation* find_system_relation(std::string_view schema, std::string_view name);

/// All relations that one session sees at one moment. It never changes.
class Catalog {
  public:
    explicit Catalog(std::span<const RelationSource> sources);
    Catalog(const Catalog&) = delete;
    Catalog& operator=(const Catalog&) = delete;

    /// With those of the system.
    [[nodiscard]] const std::vector<const Relation*>& relations() const { return all_; }
    [[nodiscard]] const std::vector<Constraint>& constraints() const { return constraints_; }
    [[nodiscard]] bool has_temporary() const { return has_temporary_; }
    /// Changes with the definition of any relation. It is what `xmin` shows.
    [[nodiscard]] std::int64_t version() const { return version_; }

    /// These return null if there is none.
    [[nodiscard]] const Relation* relation(Oid oid) const;
    [[nodiscard]] const Relation* find(Oid schema, std::string_view name) const;
    [[nodiscard]] const Constraint* constraint(Oid oid) const;
    /// The relation whose `row_type`, `array_type` or `rule` this is.
    [[nodiscard]] const Relation* owner_of(Oid oid) const;

  private:
    friend class CatalogMaker;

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

/// A session's look at the catalog: it decides which names need their schema.
struct Viewer {
    const Catalog& catalog;
    /// `public` is in the search path.
    bool sees_public = true;
    std::span<const Role> roles = {};
};

}  // namespace dlog::pgcatalog
