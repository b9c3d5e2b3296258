/// A topic's metadata, as the engine sees it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ascii.h"
#include "base/compaction_strategy.h"
#include "schema/descriptor.h"

namespace dlog::cdc {
struct TableFormat;
}

namespace dlog::decoding {
struct TopicSchemas;
}

namespace dlog::contract {

using Field = schema::Column;

/// The members of a table's dropped columns, by column id. The remaining columns have the other
/// ids from 1, in order.
using DroppedColumns = std::map<std::int32_t, std::string>;

/// The topic setting `columns`, which controls when column files are built.
enum class ColumnPolicy : std::uint8_t {
    kNever,  ///< forced if a file could outlive a record or expose encrypted data
    kAuto,   ///< after statements have read the records several times
    kAlways,
};

/// The settings of a topic that the node maintains from a live query (schema/live.h).
struct Live {
    std::string query = {};  ///< empty for all other topics
    std::vector<schema::LiveInput> inputs = {};
    std::string error = {};
    /// The session's user owns the live query.
    bool is_own = false;
    std::string owner = {};
    /// The topic is being mirrored or restored, so its query does not run here.
    bool is_copy = false;

    bool operator==(const Live&) const = default;
};

/// A topic's subjects in the schema registry (docs/guides/sql/schema-registry.md).
struct Subjects {
    /// Null if the topic has none.
    std::shared_ptr<const decoding::TopicSchemas> schemas = {};
    /// Changes with every version, and thus with the way in which records are decoded. Caches of
    /// rows include it in their version. Empty if the topic has no subject.
    std::string digest = {};
    /// Whether SQL writes values with a schema of the registry.
    bool encodes_values = false;
    /// The full name of the Protobuf message that gives the columns, and that SQL writes.
    std::string message = {};
};

/// A value of `Topic::version` that the log does not check.
constexpr std::int64_t kAnyVersion = -1;

struct Topic {
    std::string name;
    std::int32_t partition_count = 1;
    /// The columns, stored as members of a JSON object in the record value. Empty if the topic has
    /// no schema.
    std::vector<Field> fields = {};
    /// The topic is written by the nodes for their own use.
    bool is_internal = false;
    /// Unique, even if the name is reused later. Contains only letters, digits, "-" and "_".
    std::string id = {};
    /// The data model: "log", "table", "document", "facts" or "graph".
    std::string model = {};
    /// The user may read its records.
    bool is_readable = true;
    /// How long compaction retains a record that a newer record of its key has superseded.
    std::int64_t history_ms = 0;
    /// Non-empty if values are encrypted at rest, in which case the engine does not write rows to
    /// disk. It changes when values are made unreadable, which invalidates cached rows.
    std::string secrecy = {};
    /// For a view, the SELECT whose rows replace the topic's own in SQL. Otherwise empty.
    std::string view = {};
    /// How long compaction retains a tombstone, in addition to `history_ms`. If unset, tombstones
    /// are retained forever.
    std::optional<std::int64_t> deletions_ms = {};
    std::vector<schema::Index> indexes = {};
    ColumnPolicy columns = ColumnPolicy::kAuto;
    std::vector<std::string> clustering = {};
    std::vector<schema::Constraint> constraints = {};
    std::vector<schema::Comment> comments = {};
    std::optional<schema::Sequence> sequence = {};
    schema::ViewColumns view_columns = {};
    Live live = {};
    /// For a mirror topic or restored topic, the id of the original. Otherwise empty.
    std::string origin_id = {};
    /// Determines which record of a key is the current row.
    CompactionStrategy strategy = {};
    std::string authors = {};  ///< the setting `sql.authors` (schema/authors.h)
    /// The topic's cleanup generation. Column files that were built in another one may contain
    /// records that compaction has removed.
    std::int64_t cleanup_generation = 0;
    DroppedColumns dropped = {};
    /// Every change of the definition raises it (docs/decisions/0044-versioned-catalog.md).
    std::int64_t version = 0;
    /// The commit timestamp of that change, in nanoseconds since 1970. 0 if it is unknown.
    std::int64_t defined_ns = 0;
    /// A user name. Empty if the topic is older than the versioned catalog.
    std::string owner = {};
    /// Such as `acme..`. Empty unless the topic belongs to an existing tenant.
    std::string tenant_prefix = {};
    /// The offset in each partition before which TRUNCATE has removed the rows. May be shorter than
    /// the partition count.
    std::vector<std::int64_t> start_offsets = {};
    /// The topic's present name in the log, if that is not `name`: the topic is hidden, the
    /// definition is an earlier one, or a transaction is renaming it.
    std::string log_name = {};
    /// Without a `schema` setting, `fields` are those of the latest version of the value subject.
    Subjects subjects = {};
    schema::Conversion conversion = {};
    /// Null unless a connector's keys or change events are converted
    /// (docs/guides/sql/change-data-capture.md). The log does that in its cursors, writers and
    /// locks.
    std::shared_ptr<const cdc::TableFormat> cdc = {};
    /// Set only for a function that the user can call in SQL.
    std::optional<schema::Pipeline> pipeline = {};
    std::optional<schema::External> external = {};
    /// The raw setting `sql.object` (schema/object.h) of a database, schema, enum, domain or
    /// function. Such a topic has no records, and is not a relation.
    std::string object = {};
    std::optional<schema::Kind> declared_kind = {};
    std::optional<bool> declared_validation = {};
    std::optional<bool> declared_rejection = {};
    /// A live query's virtual topic, whose records are rows of a table with row ids.
    bool shows_row_ids = false;
    schema::Dependencies dependencies = {};

    /// The name by which requests to the log refer to the topic.
    [[nodiscard]] const std::string& address() const { return log_name.empty() ? name : log_name; }
    /// The id under which live queries store their read position in this topic.
    [[nodiscard]] const std::string& first_id() const { return origin_id.empty() ? id : origin_id; }
    [[nodiscard]] std::string_view object_kind() const {
        return std::string_view(object).substr(0, object.find(' '));
    }
    [[nodiscard]] std::string_view object_definition() const {
        return std::string_view(object).substr(std::min(object_kind().size() + 1, object.size()));
    }
    /// False for an object outside the topic's tenant (access::may_depend_on).
    [[nodiscard]] bool may_depend_on(std::string_view other) const {
        return other.starts_with(tenant_prefix);
    }
    [[nodiscard]] bool is_live() const { return !live.query.empty(); }
    /// A materialized view is keyed, although none of its columns is part of the key.
    [[nodiscard]] bool is_materialized() const { return is_live() && model == "table"; }
    [[nodiscard]] bool has_primary_key() const {
        return std::ranges::any_of(fields, &Field::is_key);
    }
    /// A table whose rows are identified by row ids (base/row_id.h).
    [[nodiscard]] bool is_keyless_table() const {
        return declared_kind == schema::Kind::kTable && !is_live() && !has_primary_key();
    }
    /// Rows of a keyless table have changed. From then on, cursors show each record's row id as its
    /// key. Before, the table is read as a stream is (docs/decisions/0066).
    [[nodiscard]] bool has_row_ids() const { return model == "table" && is_keyless_table(); }
    /// The system column with the keys that cursors show. A row id must not pass for the key that a
    /// producer wrote.
    [[nodiscard]] const char* key_column() const {
        return has_row_ids() || shows_row_ids ? "_row_id" : "_key";
    }
    /// If true, the latest record of each key is a row. Otherwise every record is a row.
    [[nodiscard]] bool is_keyed() const {
        return has_primary_key() || is_materialized() || has_row_ids();
    }
    [[nodiscard]] bool is_stream() const { return !is_keyed() && !is_keyless_table(); }
    /// The single non-key column holds the whole record value, rather than one JSON member.
    [[nodiscard]] bool is_document() const { return model == "document"; }
    /// Finds a field by case-insensitive name. Returns null if there is none.
    [[nodiscard]] const Field* find_field(std::string_view wanted) const {
        for (const Field& field : fields)
            if (equal_ignoring_case(field.name, wanted)) return &field;
        return nullptr;
    }
    /// Finds the field that a member holds. Returns null if there is none.
    [[nodiscard]] const Field* find_member(std::string_view member) const {
        const auto found = std::ranges::find(fields, member, &Field::member);
        return found == fields.end() ? nullptr : &*found;
    }
};
using TopicPtr = std::shared_ptr<const Topic>;

/// Copies the members that a topic has in common with its descriptor.
void set_descriptor(Topic& topic, schema::Descriptor descriptor);

}  // namespace dlog::contract
