/// The engine's interface to the log: topics, ranges of committed records, and a place to write.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ascii.h"
#include "base/compaction_strategy.h"
#include "contract/error.h"
#include "contract/offset_range.h"
#include "contract/read_mark.h"
#include "contract/table_copy.h"

namespace dlog::contract {

/// A column that a topic declares. The type is SQL, "BIGINT" or "DECIMAL(18,2)".
struct Field {
    std::string name;
    std::string type;
    /// Part of the PRIMARY KEY, which is the records' key.
    bool is_key = false;
    /// NOT NULL. False for the columns of the PRIMARY KEY, which are never NULL anyway.
    bool is_required = false;
    std::string default_value = {};  ///< SQL: "0", "now()"; empty if there is none.

    bool operator==(const Field&) const = default;
};

/// When a topic's records get column files: its setting `columns`.
enum class ColumnPolicy : std::uint8_t {
    kNever,  ///< also if a file could outlive a record, or show what the log has encrypted
    kAuto,   ///< once statements have read them several times
    kAlways,
};

/// The settings of a topic that the node keeps up to date by a query (schema/live.h).
struct Live {
    std::string query = {};  ///< empty for all other topics
    std::string inputs = {};
    std::string error = {};
    /// The session's user is its owner.
    bool is_own = false;
    std::string owner = {};

    bool operator==(const Live&) const = default;
};

struct Topic {
    std::string name;
    std::int32_t partition_count = 1;
    /// Found as members of the JSON object in a record's value; none: the topic has no schema.
    std::vector<Field> fields = {};
    /// The nodes write it for themselves.
    bool is_internal = false;
    /// No other topic has it, nor a later one of this name. Letters, digits, "-" and "_".
    std::string id = {};
    /// The kind of its records: "log", "table", "document", "facts" or "graph".
    std::string model = {};
    /// The user may read its records.
    bool is_readable = true;
    /// How long compaction leaves a record that has a newer one of its key.
    std::int64_t history_ms = 0;
    /// Not empty if the node stores the values encrypted: then rows are not written to disk either.
    /// It changes when values were made unreadable, which ends the use of rows read before.
    std::string secrecy = {};
    /// A SELECT, whose rows SQL shows instead of the topic's own; empty if it is no view.
    std::string view = {};
    /// How long compaction leaves a record that deletes its key, beyond `history_ms`.
    /// If it is not set, such records stay for ever.
    std::optional<std::int64_t> deletions_ms = {};
    /// The setting `indexes` as it is (schema/indexes.h).
    std::string indexes = {};
    ColumnPolicy columns = ColumnPolicy::kAuto;
    /// The setting `clustering.columns` as it is: names with commas between them.
    std::string clustering = {};
    /// The settings of these names as they are: schema/constraints.h, comments.h and sequence.h.
    std::string constraints = {};
    std::string comments = {};
    std::string sequence = {};
    Live live = {};
    /// The id of the topic of which this one was made as a copy; empty for other topics.
    std::string origin_id = {};
    /// Decides which record of a key is its row.
    CompactionStrategy strategy = {};
    std::string authors = {};  ///< the setting `sql.authors` (schema/authors.h)
    /// The cluster may have nodes that write hashes of encrypted values to constraint topics.
    bool needs_hashed_claims = false;
    /// Column files of another generation may contain records that compaction has removed.
    std::int64_t cleanup_generation = 0;

    /// The id by which live queries remember how far they have read the topic.
    [[nodiscard]] const std::string& first_id() const { return origin_id.empty() ? id : origin_id; }
    [[nodiscard]] bool is_live() const { return !live.query.empty(); }
    /// It is keyed, but no column is part of the key.
    [[nodiscard]] bool is_materialized() const { return is_live() && model == "table"; }
    /// The newest record of each key is a row of the table; else each record is one.
    [[nodiscard]] bool is_keyed() const {
        return std::ranges::any_of(fields, &Field::is_key) || is_materialized();
    }
    /// The one column beside the key is the record's value as it is, not a member of it.
    [[nodiscard]] bool is_document() const { return model == "document"; }
    /// Finds a field as SQL does, in upper or lower case. Returns null if there is none.
    [[nodiscard]] const Field* find_field(std::string_view wanted) const {
        for (const Field& field : fields)
            if (equal_ignoring_case(field.name, wanted)) return &field;
        return nullptr;
    }
};
using TopicPtr = std::shared_ptr<const Topic>;

struct Header {
    std::string_view name;
    std::optional<std::string_view> value;
};

struct Record {
    std::int64_t offset = 0;
    std::int64_t timestamp_ms = 0;
    /// Without data there is none; an empty one has data.
    std::string_view key;
    std::string_view value;
    /// Only where the scan asked for them.
    std::span<const Header> headers;
};

/// Some records of one partition in their order, with the memory that they lie in.
class Records {
  public:
    virtual ~Records() = default;
    [[nodiscard]] std::span<const Record> all() const { return records_; }

  protected:
    std::span<const Record> records_;
};
using RecordsPtr = std::shared_ptr<const Records>;

/// Reads one range in order, ahead of whoever asks. For one thread at a time.
class Cursor {
  public:
    virtual ~Cursor() = default;
    /// At least one record; null at the end of the range. Waits for the log.
    [[nodiscard]] virtual Result<RecordsPtr> next() = 0;
};

struct Scan {
    TopicPtr topic;
    std::int32_t partition = 0;
    OffsetRange range;
    bool needs_headers = false;
};

/// For `NewRecord::expected`: the key is not there, or was deleted.
constexpr std::int64_t kNoRecord = -1;

/// A record to be written. Nothing for a partition: by the key, as Kafka's clients do; nothing for
/// the time: now.
struct NewRecord {
    TopicPtr topic;
    std::optional<std::int32_t> partition = {};
    std::optional<std::int64_t> timestamp_ms = {};
    std::optional<std::string> key = {};
    std::optional<std::string> value = {};
    std::vector<std::pair<std::string, std::optional<std::string>>> headers = {};
    /// The offset that the newest record of the key must have when this one is written. If it has
    /// another, the whole transaction is refused (40001).
    std::optional<std::int64_t> expected = {};
};

/// All records that a commit has written to one topic. They have consecutive offsets in one
/// partition, in the order in which they were added.
struct Appended {
    std::string topic_id;
    std::int32_t partition = 0;
    std::int64_t first = 0;  ///< the offset of the first record
    std::int32_t epoch = kNoEpoch;
    std::vector<std::int64_t> timestamps_ms = {};  ///< one for each record, as the log has it
};

/// A topic, and an offset in each of its partitions.
struct TopicEnds {
    TopicPtr topic;
    std::vector<std::int64_t> ends;
};

/// The writes of one transaction. If it is destroyed without a commit, no reader ever sees them.
class Writer {
  public:
    virtual ~Writer() = default;
    /// May wait for room: large writes are on their way before the commit.
    [[nodiscard]] virtual Result<void> add(std::vector<NewRecord> records) = 0;
    /// When it returns, every reader sees all records; after an error, none.
    [[nodiscard]] virtual Result<void> commit() = 0;
    /// Like `commit`, but fails (40001) if others have written behind these ends, committed or not.
    /// It looks when its own records are in the log, so of two such commits one sees the other.
    [[nodiscard]] virtual Result<void> commit_if_unchanged(std::span<const TopicEnds> read);
    /// Where a successful commit has put the records. A topic is missing if its records are not
    /// consecutive, or if the log does not know their place: the caller then has to read them.
    [[nodiscard]] virtual std::span<const Appended> appended() const { return {}; }
};

struct NewTopic {
    std::string name;
    std::vector<Field> fields;
    /// Kafka's topic settings, and `partitions` and `replication_factor`.
    std::map<std::string, std::string> settings;
};

/// All that changes in a topic at one moment.
struct TopicChange {
    std::optional<std::vector<Field>> fields = {};
    /// Kafka's topic settings. An empty value removes the setting.
    std::map<std::string, std::string> settings = {};
};
/// Returns the topic as it is after the change.
[[nodiscard]] Topic changed_topic(Topic topic, const TopicChange& change);

class Node;

/// `kSession` covers what a session sees besides topics: its catalog and its temporary objects.
enum class Privilege : std::int8_t { kDescribe, kRead, kWrite, kAlter, kSession };

/// The log as one user may see it: what the user may not read or write is refused here (42501),
/// whatever the statement looks like. May be called from any thread; calls wait.
class Log {
  public:
    virtual ~Log() = default;

    /// The topics that the user may know of, in order of name.
    [[nodiscard]] virtual Result<std::vector<TopicPtr>> topics() = 0;
    /// Null when there is no such topic, or the user may not know of it.
    [[nodiscard]] virtual Result<TopicPtr> find(std::string_view name) = 0;

    /// The committed records, by partition of each topic. A write that was acknowledged before is
    /// in it.
    [[nodiscard]] virtual Result<std::vector<std::vector<OffsetRange>>> ranges(
        std::span<const TopicPtr> topics) = 0;
    /// Like `ranges`, for one partition. It needs no leader of the others.
    [[nodiscard]] virtual Result<OffsetRange> range_of(const TopicPtr& topic,
                                                       std::int32_t partition);
    /// The first offset of each partition whose record has this timestamp or a later one; the end
    /// where there is none. Every record before it is older.
    [[nodiscard]] virtual Result<std::vector<std::int64_t>> first_at(const TopicPtr& topic,
                                                                     std::int64_t timestamp_ms) = 0;
    [[nodiscard]] virtual std::unique_ptr<Cursor> read(Scan scan) = 0;
    /// Whether the partition still has all records that were read of it. To be asked before the
    /// reader goes on, unless the epoch of its mark is that of the range's end: then it has.
    [[nodiscard]] virtual Result<bool> still_has(const TopicPtr& topic, std::int32_t partition,
                                                 const ReadMark& read) = 0;
    /// Another engine's file with the rows of a keyed topic, as `Engine::copy_table` makes it: the
    /// copy with the most records. Null if none has the records before `least`.
    [[nodiscard]] virtual std::unique_ptr<TableCopy> find_copy(const TopicPtr& /*topic*/,
                                                               const std::string& /*version*/,
                                                               std::int64_t /*least*/) {
        return nullptr;
    }

    /// A statement has read so many bytes of column files. They count like fetched ones, so the
    /// call may wait for the user's quota.
    virtual void charge(std::int64_t /*bytes*/) {}

    [[nodiscard]] virtual std::unique_ptr<Writer> write() = 0;
    [[nodiscard]] virtual Result<void> create(NewTopic topic) = 0;
    [[nodiscard]] virtual Result<void> drop(const TopicPtr& topic) = 0;
    [[nodiscard]] virtual Result<void> alter(const TopicPtr& topic, TopicChange change) = 0;
    /// Deletes the records that `ranges` shows of a topic without a key.
    [[nodiscard]] virtual Result<void> truncate(const TopicPtr& topic);
    [[nodiscard]] virtual Result<void> delete_before(const TopicEnds& ends) = 0;
    // These change nothing, and return the error that the change would have now.
    [[nodiscard]] virtual Result<void> check_create(const NewTopic& topic) = 0;
    [[nodiscard]] virtual Result<void> check_drop(const TopicPtr& topic) = 0;
    [[nodiscard]] virtual Result<void> check_alter(const TopicPtr& topic, TopicChange change) = 0;
    /// Topics may have changed: `find` gives no answer again that it has given before.
    virtual void forget_topics() {}
    /// The topic declares these columns from now on.
    [[nodiscard]] Result<void> set_fields(const TopicPtr& topic, std::vector<Field> fields);
    /// Replaces `Topic::indexes`.
    [[nodiscard]] Result<void> set_indexes(const TopicPtr& topic, std::string indexes);

    /// Whether the user may know if there is a topic of this name, whether there is one or not.
    [[nodiscard]] virtual Result<bool> may_know(std::string_view /*name*/) { return true; }
    /// `user` is an author or an owner of stored SQL, or empty for the session's user.
    [[nodiscard]] virtual Result<bool> is_granted(std::string_view user, Privilege privilege,
                                                  std::string_view topic);
    /// Null if the log is not that of a node.
    [[nodiscard]] virtual Node* node() { return nullptr; }
};

}  // namespace dlog::contract
