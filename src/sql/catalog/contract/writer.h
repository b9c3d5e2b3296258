/// The changes of one transaction, to records and to the catalog, and the interface that commits
/// them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "contract/error.h"
#include "contract/read_mark.h"
#include "contract/topic.h"

namespace dlog::contract {

/// A value for `NewRecord::expected`: the key must be absent or deleted.
constexpr std::int64_t kNoRecord = -1;

/// A record to write. By default the partition is chosen by key, as Kafka clients do, and the
/// timestamp is the current time.
struct NewRecord {
    TopicPtr topic;
    std::optional<std::int32_t> partition = {};
    std::optional<std::int64_t> timestamp_ms = {};
    std::optional<std::string> key = {};
    std::optional<std::string> value = {};
    std::vector<std::pair<std::string, std::optional<std::string>>> headers = {};
    /// Makes the write conditional: the key's latest record must have this offset, or the whole
    /// transaction fails with 40001.
    std::optional<std::int64_t> expected = {};
};

/// The location of all records that a commit wrote to one partition. They have consecutive offsets,
/// in the order in which they were added.
struct Appended {
    std::string topic_id;
    std::int32_t partition = 0;
    std::int64_t first = 0;  ///< the offset of the first record
    std::int32_t epoch = kNoEpoch;
    /// The index of each record among all that the commit wrote to the topic.
    std::vector<std::int32_t> positions = {};
    std::vector<std::int64_t> timestamps_ms = {};  ///< the stored timestamp of each record
    /// If the records are part of a Kafka transaction, the offset of its marker, which holds no
    /// record. It has the same leader epoch. Records of other commits may precede it.
    std::optional<std::int64_t> marker = {};
};

/// A topic, and an offset in each of its partitions.
struct TopicEnds {
    TopicPtr topic;
    std::vector<std::int64_t> ends;
};

struct NewTopic {
    std::string name;
    std::vector<Field> fields;
    /// Kafka's topic settings, and `partitions` and `replication_factor`.
    std::map<std::string, std::string> settings;
    DroppedColumns dropped = {};
};

/// A set of changes that is applied to one topic atomically.
struct TopicChange {
    std::optional<std::vector<Field>> fields = {};
    /// Kafka's topic settings. An empty value removes the setting.
    std::map<std::string, std::string> settings = {};
    /// Replaces `Topic::dropped` if `fields` is set.
    DroppedColumns dropped = {};
};
/// Returns the topic as it is after the change.
[[nodiscard]] Topic changed_topic(Topic topic, const TopicChange& change);
/// Fails with 54000 if the text of the columns, or another setting, is too long for Kafka's API.
[[nodiscard]] Result<void> check_setting_sizes(const TopicChange& change);
/// Fails with 22023 if the WITH clause of a new table has a part of its definition, which would
/// bypass the checks of DDL.
[[nodiscard]] Result<void> check_no_definition(const std::map<std::string, std::string>& settings);

/// Everything that one transaction changes in the definition of one topic.
struct CatalogChange {
    enum class Removal : std::int8_t {
        kNone,
        kDrop,   ///< hides the topic, and keeps it for its history period
        kPurge,  ///< deletes a visible or hidden topic
    };

    /// Gives the id, the `address()` and the expected version.
    TopicPtr topic;
    /// Renames a visible topic, or shows a hidden one (CREATE and UNDROP). Another change of the
    /// same commit may free the name.
    std::optional<std::string> name = {};
    TopicChange alteration = {};
    std::optional<std::string> owner = {};
    /// TRUNCATE: replaces `Topic::start_offsets`, unless it is empty.
    std::vector<std::int64_t> start_offsets = {};
    /// If it is set, the fields above are empty, except for `topic`.
    Removal removal = Removal::kNone;
};

/// The error 40001 for a cut, write or change whose `Topic::version` or id is no longer current.
/// After it and `Log::forget_topics`, `Log::find` returns the newer definition.
[[nodiscard]] Error outdated_definition(std::string_view topic);
/// Looks only at the SQLSTATE and the detail, so that the error may cross processes.
[[nodiscard]] bool is_outdated_definition(const Error& error);

/// The writes of one transaction. Destroying the writer without a commit aborts them.
class Writer {
  public:
    virtual ~Writer() = default;
    /// May block on backpressure, because large writes are sent before the commit.
    [[nodiscard]] virtual Result<void> add(std::vector<NewRecord> records) = 0;
    /// Makes the commit apply these changes, at most one per topic, atomically with the records, of
    /// which there may be none. Call it once, after the last `add`.
    /// This call or the commit fails with 42P07 if a name is taken, or with `outdated_definition`.
    /// After the commit, `Log::find` returns the new definitions.
    [[nodiscard]] virtual Result<void> change_catalog(std::vector<CatalogChange> changes);
    /// Like `change_catalog`, for the first `count` changes of `Node::stage_access`.
    [[nodiscard]] virtual Result<void> change_access(std::int32_t count);
    /// On success, all records are visible to every reader. On error, none are.
    [[nodiscard]] virtual Result<void> commit() = 0;
    /// Like `commit`, but fails with 40001 if other writers have appended records, committed or
    /// not, past these end offsets. The check runs after this writer's records are in the log, so
    /// at least one of two concurrent commits detects the other. Pass a snapshot's stable ends, so
    /// that its excluded transactions count as changes.
    [[nodiscard]] virtual Result<void> commit_if_unchanged(std::span<const TopicEnds> read);
    /// Returns where a successful commit put the records. A topic is omitted unless the offsets
    /// are known in all its partitions, and the caller must then read the records back.
    [[nodiscard]] virtual std::span<const Appended> appended() const { return {}; }
};

}  // namespace dlog::contract
