/// The engine's interface to the log: topic metadata, reads of committed records, and writes.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "contract/commit_times.h"
#include "contract/error.h"
#include "contract/offset_range.h"
#include "contract/read_mark.h"
#include "contract/table_copy.h"
#include "contract/topic.h"
#include "contract/writer.h"

namespace dlog::contract {

struct Header {
    std::string_view name;
    std::optional<std::string_view> value;
};

/// The parts of a decoded record that few readers need.
struct Decoding {
    /// The decoded key, or else the stored one.
    std::string_view key;
    std::string_view stored_value;
    /// Why the record could not be decoded. Empty if there is no error.
    std::string_view error;
};

/// A cursor decodes a value in the registry's wire format to JSON. It decodes the key too, except
/// in a keyed table without `key.format`, whose rows are identified by their stored keys.
struct Record {
    std::int64_t offset = 0;
    std::int64_t timestamp_ms = 0;
    /// A null `data()` means a null key or value, as distinct from an empty one.
    std::string_view key;
    std::string_view value;
    /// Set only if `Scan::needs_headers` is true.
    std::span<const Header> headers;
    /// The producer id, if the record is part of a Kafka transaction.
    std::int64_t producer = kNoTransaction;
    /// Null if the record is as it is stored, and has no decoding error.
    const Decoding* decoding = nullptr;
};

/// Records of one partition in offset order. Owns the memory that they point to.
class Records {
  public:
    virtual ~Records() = default;
    [[nodiscard]] std::span<const Record> all() const { return records_; }

  protected:
    std::span<const Record> records_;
};
using RecordsPtr = std::shared_ptr<const Records>;

/// Reads one offset range in order, with read-ahead. Not thread-safe.
class Cursor {
  public:
    virtual ~Cursor() = default;
    /// Blocks until at least one record is available. Returns null at the end of the range.
    [[nodiscard]] virtual Result<RecordsPtr> next() = 0;
};

/// The point in time at which a transaction reads (docs/decisions/0041-snapshots.md).
struct Snapshot {
    /// The timestamp, in nanoseconds since 1970.
    std::int64_t time_ns = 0;
    /// The nodes whose clocks are not included. A partition that depends on them cannot be read.
    std::vector<std::int32_t> unpolled_nodes = {};
};

/// The cut of each partition of each requested topic.
using TopicCuts = std::vector<std::vector<OffsetRange>>;

struct SnapshotRanges {
    Snapshot snapshot;
    TopicCuts ranges;
};

struct Scan {
    TopicPtr topic;
    std::int32_t partition = 0;
    OffsetRange range;
    bool needs_headers = false;
    /// Fails with 72000 if retention or a DeleteRecords request deletes records of the range before
    /// they are read. Otherwise the cursor skips them.
    bool must_be_complete = false;
    /// The reader decodes the values itself with `Topic::subjects`, or needs none.
    bool keeps_frames = false;
    /// The reader wants the records as they are stored, even if the topic has row ids.
    bool keeps_keys = false;
};

class Locks;
class Node;
class Objects;

/// `kSession` covers session state other than topics: the catalog and temporary objects.
enum class Privilege : std::int8_t { kDescribe, kRead, kWrite, kAlter, kSession };

/// The log as seen by one user. Privileges are enforced here (42501), so no statement can bypass
/// them. Thread-safe; calls block.
///
/// Calls refer to a topic by `Topic::address()`. Cuts and commits fail with
/// `outdated_definition` unless the given `Topic` has the current id and version, or `kAnyVersion`.
/// A cut starts at the `start_offsets` of the given `Topic`, so an earlier definition reads the
/// rows that a later TRUNCATE has removed.
class Log {
  public:
    virtual ~Log() = default;

    /// Returns the topics that are visible to the user, sorted by name.
    [[nodiscard]] virtual Result<std::vector<TopicPtr>> topics() = 0;
    /// Returns null if the topic does not exist or is not visible to the user.
    [[nodiscard]] virtual Result<TopicPtr> find(std::string_view name) = 0;

    /// Whether `find` has returned null at the present metadata version. Never blocks.
    [[nodiscard]] virtual bool was_missing(std::string_view /*name*/) { return false; }

    /// Like `find`, at a commit timestamp. If the definition has changed since, the result has
    /// `kAnyVersion`. Fails with 72000 if the definition of that time is no longer kept.
    [[nodiscard]] virtual Result<TopicPtr> find_at(std::string_view name, std::int64_t time_ns);
    /// Returns the dropped topics that the user may restore, under their last names. `defined_ns`
    /// is the time of the drop.
    [[nodiscard]] virtual Result<std::vector<TopicPtr>> dropped_topics();

    /// Returns the cut of each partition of each topic, in a new snapshot that includes every write
    /// that was acknowledged before the call. It is cheaper than `ranges_at`, but has no timestamp,
    /// so no other topic can be added to it.
    [[nodiscard]] virtual Result<TopicCuts> ranges(std::span<const TopicPtr> topics) = 0;
    /// Returns the cuts at `snapshot`, or else at a new one, as `ranges` does. A timestamp in the
    /// future is lowered to that of a new snapshot. Errors: 72000 if a crash has lost the
    /// timestamps around that time, 40001 if the snapshot cannot cover a partition.
    [[nodiscard]] virtual Result<SnapshotRanges> ranges_at(
        std::span<const TopicPtr> topics, const std::optional<Snapshot>& snapshot) = 0;
    /// Like `ranges`, for one partition. The other partitions need not have a leader.
    [[nodiscard]] virtual Result<OffsetRange> range_of(const TopicPtr& topic,
                                                       std::int32_t partition);
    /// Returns each partition's first offset with a timestamp at or after `timestamp_ms`, or its
    /// end offset if there is none. All earlier records are older.
    [[nodiscard]] virtual Result<std::vector<std::int64_t>> first_at(const TopicPtr& topic,
                                                                     std::int64_t timestamp_ms) = 0;
    [[nodiscard]] virtual std::unique_ptr<Cursor> read(Scan scan) = 0;
    /// Whether the partition still contains all records up to `ReadMark`'s offset, that is, it was
    /// not truncated. A reader must check this before continuing, unless the mark has the leader
    /// epoch of the range's end.
    [[nodiscard]] virtual Result<bool> still_has(const TopicPtr& topic, std::int32_t partition,
                                                 const ReadMark& read) = 0;
    /// Returns a limited number of runs from the offset `from` on, and none at the end of the log.
    [[nodiscard]] virtual Result<CommitTimes> commit_times(const TopicPtr& /*topic*/,
                                                           std::int32_t /*partition*/,
                                                           std::int64_t /*from*/) {
        return CommitTimes();
    }
    /// Fetches the most up-to-date row store file of a keyed topic from another engine (see
    /// `Engine::copy_table`). Returns null if no file has all records before offset `least`.
    [[nodiscard]] virtual std::unique_ptr<TableCopy> find_copy(const TopicPtr& /*topic*/,
                                                               const std::string& /*version*/,
                                                               std::int64_t /*least*/) {
        return nullptr;
    }

    /// Counts bytes read from column files against the user's fetch quota. May block to throttle.
    virtual void charge(std::int64_t /*bytes*/) {}

    [[nodiscard]] virtual std::unique_ptr<Writer> write() = 0;

    /// Returns an empty lock set for a new transaction, without contacting the node. Null if this
    /// log has no locks, in which case conflicting commits fail.
    [[nodiscard]] virtual std::shared_ptr<Locks> begin_locks() { return nullptr; }
    /// Creates a topic that accepts records, but that no listing shows until a `CatalogChange`
    /// names it. Privileges are checked for `topic.name`, which may be in use. The result has that
    /// name and a `log_name`. `drop` deletes the topic, and so does the log if it is abandoned.
    [[nodiscard]] virtual Result<TopicPtr> create_hidden(NewTopic topic);
    // These take effect immediately, outside any transaction.
    [[nodiscard]] virtual Result<void> create(NewTopic topic) = 0;
    [[nodiscard]] virtual Result<void> drop(const TopicPtr& topic) = 0;
    [[nodiscard]] virtual Result<void> alter(const TopicPtr& topic, TopicChange change) = 0;
    /// Deletes the records within the current `ranges` of a topic that has no key. Fails with 40001
    /// if one of them follows a record of an excluded transaction, which must not be divided.
    [[nodiscard]] virtual Result<void> truncate(const TopicPtr& topic);
    [[nodiscard]] virtual Result<void> delete_before(const TopicEnds& ends) = 0;
    // The check functions are dry runs: they return the error that the change would cause now.
    [[nodiscard]] virtual Result<void> check_create(const NewTopic& topic) = 0;
    [[nodiscard]] virtual Result<void> check_drop(const TopicPtr& topic) = 0;
    [[nodiscard]] virtual Result<void> check_alter(const TopicPtr& topic, TopicChange change) = 0;
    /// Call it before a statement reads a cut that an earlier one took. Fails with 57P03 if the
    /// node may have missed a revocation.
    [[nodiscard]] virtual Result<void> check_current(const Topic& /*topic*/) { return {}; }
    /// Waits until no node serves a topic whose DROP has committed.
    [[nodiscard]] virtual Result<void> await_drops() { return {}; }
    /// Checks the privileges for a new name or owner, but not whether the name is free.
    [[nodiscard]] virtual Result<void> check_change(const CatalogChange& /*change*/) { return {}; }
    /// Invalidates cached topic metadata, so that `find` returns fresh results.
    virtual void forget_topics() {}
    /// The session's database, which never changes. Empty for the default database. Names in this
    /// interface are always complete topic names, and `topics` lists those of all databases.
    [[nodiscard]] virtual std::string_view database() { return {}; }

    /// Whether the user may learn if this topic exists. The result does not depend on whether it
    /// does.
    [[nodiscard]] virtual Result<bool> may_know(std::string_view /*name*/) { return true; }
    /// `user` is an author or an owner of stored SQL, or empty for the session's user.
    [[nodiscard]] virtual Result<bool> is_granted(std::string_view user, Privilege privilege,
                                                  std::string_view topic);
    /// Null if this log is not backed by a node.
    [[nodiscard]] virtual Node* node() { return nullptr; }
    /// The user's access to object stores (contract/objects.h). Null if this log has none.
    [[nodiscard]] virtual Objects* objects() { return nullptr; }

  protected:
    /// Fails as `truncate` does.
    [[nodiscard]] static Result<void> check_truncation(Log& log, const TopicPtr& topic,
                                                       std::span<const OffsetRange> cuts);
};

}  // namespace dlog::contract
