/// The log as seen by one transaction: a snapshot plus the transaction's own changes, which are
/// invisible to other sessions until `commit`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "contract/held_records.h"
#include "contract/log.h"
#include "contract/staged_topics.h"

namespace dlog::contract {

struct AccessChange;

/// Whether rows written under the definition `before` may be invalid under `after`.
[[nodiscard]] bool outdates_rows(const Topic& before, const Topic& after);
/// Whether the topic is an earlier definition, which only time travel reads.
[[nodiscard]] inline bool is_past(const Topic& topic) {
    return topic.version == kAnyVersion;
}

/// Commit inputs that the transaction holds outside its `StagedLog`.
struct CommitRequest {
    /// Returns the next batch of records to write, or an empty batch at the end.
    std::function<std::vector<NewRecord>()> more = [] { return std::vector<NewRecord>(); };
    /// The commit fails if other transactions have written to these topics since the first
    /// snapshot of each.
    std::vector<TopicPtr> unchanged = {};
    /// Like `unchanged`, but since the given offsets.
    std::vector<TopicEnds> unchanged_since = {};
    /// Whether statements have read the topic's rows.
    std::function<bool(const Topic&)> was_read = [](const Topic&) { return false; };
};

/// `create`, `alter`, `drop` and the like validate the change against the log and stage it for
/// `commit`. A topic's metadata and offset ranges are fixed from first access until `expire_topics`
/// and `drop_snapshots`. In topics without a key, the transaction's own records appear after the
/// committed ones. Thread-safe, except that no other call may overlap a commit or rollback.
///
/// Records beyond a memory limit are sent to the log early, in an open log transaction, after which
/// this transaction cannot read their topic.
class StagedLog final : public Log {
  public:
    static constexpr std::size_t kHeldBytesMax = std::size_t{32} << 20;

    /// Returns the cuts of topics that join the transaction's snapshot.
    using CutSource = std::function<Result<TopicCuts>(std::span<const TopicPtr>)>;

    /// Without `cut_source`, each topic is cut at its latest state.
    explicit StagedLog(std::shared_ptr<Log> log, std::size_t held_bytes_max = kHeldBytesMax,
                       CutSource cut_source = {})
        : log_(std::move(log)),
          held_bytes_max_(held_bytes_max),
          cut_source_(std::move(cut_source)) {}

    Result<std::vector<TopicPtr>> topics() override;
    Result<TopicPtr> find(std::string_view name) override;
    /// Bypasses the transaction, like `ranges_at`.
    Result<TopicPtr> find_at(std::string_view name, std::int64_t time_ns) override {
        return log_->find_at(name, time_ns);
    }
    Result<std::vector<TopicPtr>> dropped_topics() override;
    Result<TopicCuts> ranges(std::span<const TopicPtr> topics) override;
    /// Bypasses the transaction: the cuts do not show its changes, and do not join its snapshot.
    Result<SnapshotRanges> ranges_at(std::span<const TopicPtr> topics,
                                     const std::optional<Snapshot>& snapshot) override {
        return log_->ranges_at(topics, snapshot);
    }
    Result<std::vector<std::int64_t>> first_at(const TopicPtr& topic,
                                               std::int64_t timestamp_ms) override;
    std::unique_ptr<Cursor> read(Scan scan) override;
    Result<bool> still_has(const TopicPtr& topic, std::int32_t partition,
                           const ReadMark& read) override;
    std::unique_ptr<TableCopy> find_copy(const TopicPtr& topic, const std::string& version,
                                         std::int64_t least) override;
    void charge(std::int64_t bytes) override { log_->charge(bytes); }
    /// The writer's commit adds its records to this transaction.
    std::unique_ptr<Writer> write() override;
    Result<void> create(NewTopic topic) override;
    Result<void> drop(const TopicPtr& topic) override;
    Result<void> alter(const TopicPtr& topic, TopicChange change) override;
    /// Gives row ids to a keyless table that has none. Returns the records that the transaction has
    /// appended to it, which the caller must write again with row ids. If `is_optional`, the commit
    /// leaves the table as it was unless it writes to it.
    Result<std::vector<NewRecord>> give_row_ids(const TopicPtr& topic, bool is_optional);
    Result<void> truncate(const TopicPtr& topic) override;
    /// Always fails: a transaction can truncate a topic, but cannot delete records up to an offset.
    Result<void> delete_before(const TopicEnds& ends) override;
    Result<void> check_create(const NewTopic& topic) override;
    Result<void> check_drop(const TopicPtr& topic) override;
    Result<void> check_alter(const TopicPtr& topic, TopicChange change) override;
    std::string_view database() override { return log_->database(); }
    bool was_missing(std::string_view name) override;
    Result<bool> may_know(std::string_view name) override { return log_->may_know(name); }
    Result<bool> is_granted(std::string_view user, Privilege privilege,
                            std::string_view topic) override {
        return log_->is_granted(user, privilege, topic);
    }
    Node* node() override { return log_->node(); }
    Objects* objects() override { return log_->objects(); }

    /// Like `drop`, but the topic cannot be restored.
    [[nodiscard]] Result<void> purge(const TopicPtr& topic);
    [[nodiscard]] Result<void> rename(const TopicPtr& topic, const std::string& name);
    /// `topic` is one of `dropped_topics`.
    [[nodiscard]] Result<void> restore(const TopicPtr& topic, const std::string& name);
    [[nodiscard]] Result<void> set_owner(const TopicPtr& topic, const std::string& owner);
    /// Requires a `node`. Returns the warnings of the change.
    [[nodiscard]] Result<std::vector<Error>> change_access(AccessChange change);
    [[nodiscard]] std::int32_t access_change_count();
    /// Call it when DDL has locked the topic. An alteration is then validated against the next
    /// snapshot instead of the first. Returns false if it was called before.
    bool note_locked(const Topic& topic);

    /// Evicts the topic from the cache, so the next `find` queries the log unless it is staged.
    void forget(std::string_view name);
    /// Lets `find` return newer definitions of the topics that the transaction has not written. It
    /// fails with 40001 if a written topic has changed.
    void expire_topics();
    /// Returns the definitions that `find` keeps even if the log has newer ones.
    [[nodiscard]] std::vector<TopicPtr> kept_topics();
    /// Whether `find` would keep the topic's definition even if the current step were undone.
    [[nodiscard]] bool is_definition_fixed(const Topic& topic);
    /// The topic without this transaction's changes; null if the transaction creates it.
    [[nodiscard]] TopicPtr committed(const TopicPtr& topic);

    /// Fixes the cuts of the topics that have none yet, with one request.
    [[nodiscard]] Result<void> take_snapshot(std::span<const TopicPtr> topics);
    /// Lets the next read of each topic take a new snapshot. A truncated topic keeps its snapshot,
    /// which says which records the commit deletes.
    void drop_snapshots();
    /// Call it when the statement that began at `step` is restarted. Nothing depends on the
    /// snapshots of its undone attempt, so the next ones replace them as `first_ends`.
    void disregard_snapshots(Step step);
    [[nodiscard]] bool has_snapshot(const Topic& topic);
    [[nodiscard]] bool has_any_snapshot();
    /// Like `ranges`. The result is valid until the transaction's next change.
    [[nodiscard]] Result<const std::vector<OffsetRange>*> ranges_of(const TopicPtr& topic);
    /// The stable ends of the topic's snapshot, which must exist. The transaction's own records
    /// are never before them.
    [[nodiscard]] std::vector<std::int64_t> stable_ends_of(const Topic& topic);
    /// The stable ends of the topic's first snapshot. Empty if it has had none.
    [[nodiscard]] std::vector<std::int64_t> first_ends(const Topic& topic);
    /// A counter that changes whenever the set of visible records may have changed.
    [[nodiscard]] std::uint64_t version();

    [[nodiscard]] Result<void> check_write(const TopicPtr& topic);
    /// If `may_be_read` is false, no statement follows, so the records need not be buffered.
    [[nodiscard]] Result<void> add(std::vector<NewRecord> records, bool may_be_read);
    /// Makes the added records visible within the transaction. A statement calls this after its
    /// last write, so that it does not read its own rows.
    void show_added();

    [[nodiscard]] Step set_savepoint();
    /// The savepoint step with which new changes are tagged; 0 if there is no savepoint.
    [[nodiscard]] Step step();
    /// Fails if it would have to undo some, but not all, of the records already sent to the log.
    [[nodiscard]] Result<void> roll_back_to(Step step);
    void release_savepoints();

    /// Whether any records or other changes are staged for `commit`.
    [[nodiscard]] bool has_changes();
    /// Returns the existing topics that `commit` will drop.
    [[nodiscard]] std::vector<TopicPtr> dropped();
    /// See `staged_commit.cc` for the algorithm. After an error, the caller must call `roll_back`.
    [[nodiscard]] Result<void> commit(const CommitRequest& request);
    /// See `Writer::appended`.
    [[nodiscard]] std::span<const Appended> appended() const;
    /// The number of records that the log has received, by the id of their topic in the log.
    [[nodiscard]] const std::map<std::string, std::int64_t>& sent_counts() const {
        return sent_counts_;
    }
    /// Aborts the records that have already reached the log, and deletes the new topics.
    void roll_back();

  private:
    class Commit;

    struct FoundTopic {
        TopicPtr topic;
        bool has_expired = false;
    };
    struct TopicSnapshot {
        std::vector<OffsetRange> committed;
        /// The ranges including the transaction's changes. Valid only if `version` is current.
        std::vector<OffsetRange> shown = {};
        std::uint64_t version = 0;
    };
    struct FirstEnds {
        std::vector<std::int64_t> ends;
        Step step = 0;
        bool is_disregarded = false;
    };
    /// The stable ends of the first snapshot after `note_locked`. Empty until there is one.
    struct LockedEnds {
        Step step = 0;
        std::vector<std::int64_t> ends = {};
    };
    struct OwnRecords {
        TopicPtr topic;
        BufferedRecords held = {};
        bool has_sent = false;
        /// Reads would miss records that were sent to the log early.
        bool is_unreadable = false;
    };
    /// The lowest and highest savepoint step among the records already sent to the log.
    struct SentSteps {
        Step least = 0;
        Step most = 0;
    };

    // The functions below require the mutex.
    [[nodiscard]] Step present_step() const { return has_savepoints_ ? last_step_ : 0; }
    /// Whether the transaction keeps using a definition that has expired.
    [[nodiscard]] Result<bool> keeps_definition(const Topic& known);
    /// A copy of the topic's entry, or a new one. Fails if the topic was dropped.
    [[nodiscard]] Result<StagedTopic> entry_for(const TopicPtr& topic) const;
    void put(StagedTopic topic);
    /// Whether a staged topic occupies this name in the log until COMMIT.
    [[nodiscard]] bool occupies(std::string_view name) const;
    [[nodiscard]] Result<void> stage_name(StagedTopic topic, const std::string& name);
    [[nodiscard]] Result<void> remove(const TopicPtr& topic, bool is_purged);
    /// The topic in the log; null if there is none yet.
    [[nodiscard]] TopicPtr in_log(const StagedTopic& topic) const;
    [[nodiscard]] Result<void> check_new(const StagedTopic& topic);
    [[nodiscard]] Result<void> check_right(const TopicPtr& topic);
    [[nodiscard]] Result<void> fix_ranges(std::span<const TopicPtr> topics);
    [[nodiscard]] Result<const std::vector<OffsetRange>*> shown_ranges(const TopicPtr& topic);
    /// Returns null if none of the transaction's own records in the topic are visible.
    [[nodiscard]] const OwnRecords* readable_records(const Topic& topic) const;
    [[nodiscard]] std::uint64_t first_batch(const Topic& topic) const;
    /// Returns the stable ends.
    [[nodiscard]] TopicEnds ends_of(const TopicPtr& topic) const;
    [[nodiscard]] Result<void> hold(std::vector<NewRecord> records, bool may_be_read);
    [[nodiscard]] Result<void> make_room();
    [[nodiscard]] Result<void> send_early(OwnRecords& own);
    /// Creates the topic in the log, hidden if possible, and records it in `made_` under `id`.
    [[nodiscard]] Result<TopicPtr> make(const std::string& id, NewTopic topic);
    [[nodiscard]] Writer& writer();
    /// Passes the records to the writer.
    [[nodiscard]] Result<void> send(std::vector<NewRecord> records);
    void take_back();

    const std::shared_ptr<Log> log_;
    const std::size_t held_bytes_max_;
    const CutSource cut_source_;
    std::mutex mutex_;
    std::map<std::string, FoundTopic, std::less<>> found_;  ///< keyed by the requested name
    StagedTopics staged_;
    /// The step of each change that the node has staged for `change_access`.
    std::vector<Step> access_steps_;
    // Keyed by topic id.
    std::map<std::string, TopicSnapshot> snapshots_;
    std::map<std::string, FirstEnds> first_ends_;
    std::map<std::string, LockedEnds> locked_ends_;
    std::map<std::string, OwnRecords> own_;
    std::map<std::string, Step> writable_;  ///< the step of the first write or locking read
    /// Staged topics that already exist in the log. A rollback drops them.
    std::map<std::string, TopicPtr> made_;
    std::unique_ptr<Writer> writer_;
    std::optional<SentSteps> sent_;
    std::map<std::string, std::int64_t> sent_counts_;
    std::uint64_t version_ = 1;
    std::uint64_t batch_count_ = 0;
    Step last_step_ = 0;
    bool has_savepoints_ = false;
};

}  // namespace dlog::contract
