/// The typed definition of a table, stream, view or other SQL object. The catalog stores one with
/// each version of a topic (docs/decisions/0044-versioned-catalog.md).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schema/columns.h"
#include "schema/comments.h"
#include "schema/constraints.h"
#include "schema/external.h"
#include "schema/indexes.h"
#include "schema/live.h"
#include "schema/pipeline.h"
#include "schema/sequence.h"

namespace dlog::schema {

// The values of these enums are stored. The arrays have their names in settings.

/// A stream is append-only, and a table can be updated.
enum class Kind : std::uint8_t { kStream, kTable };
inline constexpr std::string_view kKindNames[] = {"stream", "table"};

/// How records become rows. In a log each record is one, and otherwise the latest of each key.
enum class Model : std::uint8_t { kLog, kTable, kDocument, kFacts, kGraph };
inline constexpr std::string_view kModelNames[] = {"log", "table", "document", "facts", "graph"};

/// How a connector's records are converted (docs/guides/sql/change-data-capture.md).
struct Conversion {
    enum class TimeUnit : std::uint8_t { kMilliseconds, kMicroseconds, kNanoseconds };
    enum class Decimals : std::uint8_t { kBase64, kString };

    /// The values are Debezium's change events.
    bool has_events = false;
    /// A key with its values zeroed, `plain`, or empty if that is not decided.
    std::string key_format = {};
    std::optional<TimeUnit> time_unit = {};
    std::optional<Decimals> decimals = {};

    bool operator==(const Conversion&) const = default;
};
inline constexpr std::string_view kTimeUnitNames[] = {"ms", "us", "ns"};
inline constexpr std::string_view kDecimalsNames[] = {"base64", "string"};

/// The columns that a view had when SQL last bound it.
struct ViewColumns {
    /// In hexadecimal. The columns are outdated unless this is the hash of the view's query.
    std::string query_sha256 = {};
    /// Only their names and types. The member of a renamed column is its name in the query.
    std::vector<Column> columns = {};

    bool operator==(const ViewColumns&) const = default;
};

/// A relation or function that stored SQL names. See dependencies.h.
struct Dependency {
    struct UsedColumn {
        std::string written;  ///< Its name when the SQL was written.
        std::string member;   ///< See `Column::member`, which identifies it.

        bool operator==(const UsedColumn&) const = default;
    };

    std::string written;  ///< Its full name in the SQL.
    std::string topic;    ///< Its present name.
    std::vector<UsedColumn> columns = {};
    /// The SQL has names of unknown origin, so `columns` has all that it mentions.
    bool is_approximate = false;

    bool operator==(const Dependency&) const = default;
};

struct Dependencies {
    /// The objects are outdated unless this is the hash of the topic's SQL.
    std::string sql_hash = {};
    std::vector<Dependency> objects = {};

    bool operator==(const Dependencies&) const = default;
};

/// See live.h.
struct LiveQuery {
    std::string query = {};
    std::vector<LiveInput> inputs = {};
    std::string owner = {};

    bool operator==(const LiveQuery&) const = default;
};

/// All members are empty for a plain Kafka topic. Any user can store any SQL here through Kafka's
/// API, so the engine must validate it whenever it uses it.
struct Descriptor {
    /// `is_table`, `model`, `is_validated` and `rejects_undeclared_members` supply the defaults.
    std::optional<Kind> declared_kind = {};
    std::optional<Model> declared_model = {};
    std::optional<bool> declared_validation = {};
    std::optional<bool> declared_rejection = {};

    Schema schema = {};
    std::vector<Constraint> constraints = {};
    std::vector<Index> indexes = {};
    std::vector<Comment> comments = {};
    /// The columns by which merged column files are sorted.
    std::vector<std::string> clustering = {};
    Conversion conversion = {};
    /// The rows are leases, which only the node writes (lease_table.h).
    bool holds_leases = false;

    /// The SELECT whose rows replace the topic's own in SQL.
    std::string view = {};
    ViewColumns view_columns = {};
    LiveQuery live = {};
    std::optional<Sequence> sequence = {};
    std::optional<External> external = {};
    std::string object = {};  ///< See object.h.
    std::optional<Pipeline> pipeline = {};
    std::string pipeline_owner = {};
    std::string authors = {};  ///< See authors.h.
    Dependencies dependencies = {};

    /// Also true for a table that has dropped all its columns.
    [[nodiscard]] bool has_schema() const {
        return !schema.columns.empty() || !schema.dropped.empty();
    }
    [[nodiscard]] bool has_primary_key() const { return has_key(schema.columns); }
    [[nodiscard]] bool is_live() const { return !live.query.empty(); }
    [[nodiscard]] Model model() const;
    /// Whether the latest record of each key is a row.
    [[nodiscard]] bool is_keyed() const { return model() != Model::kLog; }
    [[nodiscard]] bool is_table() const { return declared_kind == Kind::kTable || is_keyed(); }
    /// A table without a PRIMARY KEY, whose rows are identified by their position (base/row_id.h).
    [[nodiscard]] bool is_keyless_table() const;
    /// SQL has changed a row of a keyless table. Before, it is stored and read like a stream.
    [[nodiscard]] bool has_row_ids() const;
    /// Whether the leader checks the records of Kafka's producers.
    [[nodiscard]] bool is_validated() const;
    [[nodiscard]] bool rejects_undeclared_members() const;

    bool operator==(const Descriptor&) const = default;
};

/// An immutable descriptor with its stored form (schema/descriptor.kafka). Copies share both.
class SharedDescriptor {
  public:
    SharedDescriptor() = default;
    /// No string in it may exceed 32,767 bytes, which `set_setting` ensures.
    explicit SharedDescriptor(Descriptor descriptor);
    /// Returns nothing unless `bytes` is a stored form.
    [[nodiscard]] static std::optional<SharedDescriptor> decode(std::string bytes);

    [[nodiscard]] const Descriptor& operator*() const;
    [[nodiscard]] const Descriptor* operator->() const { return &**this; }
    /// Empty for an empty descriptor.
    [[nodiscard]] std::string_view stored() const;

    bool operator==(const SharedDescriptor& other) const { return stored() == other.stored(); }

  private:
    struct Contents;
    std::shared_ptr<const Contents> contents_;
};

}  // namespace dlog::schema
