/// The log as one transaction sees it: a snapshot with the transaction's own changes. Others see
/// none of them before `commit`.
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

/// What a transaction knows beyond its `StagedLog` when it commits.
struct CommitRequest {
    /// Returns more records at each call, and none at the end.
    std::function<std::vector<NewRecord>()> more = [] { return std::vector<NewRecord>(); };
    /// The commit fails if others have written to these since the snapshot.
    std::vector<TopicPtr> unchanged = {};
    /// Whether statements have read the topic's rows.
    std::function<bool(const Topic&)> was_read = [](const Topic&) { return false; };
    /// The commit fails if a topic that it writes has other constraints or another key by now.
    bool checks_constraints = false;
};

/// `create`, `alter`, `truncate` and `drop` check the change with the log, and keep it for
/// `commit`. A topic and its ranges stay as they were when they were first asked for. The
/// transaction's own records of topics without a key follow the committed ones. Any thread may call
/// it, but nothing else runs during a commit or a rollback.
///
/// Records beyond a limit go to the log early, in an open transaction of the log. Their topic
/// cannot be read from then on. If the transaction creates it, others see it early, without rows.
class StagedLog final : public Log {
  public:
    static constexpr std::size_t kHeldBytesMost = std::size_t{32} << 20;

    explicit StagedLog(std::shared_ptr<Log> log, std::size_t held_bytes_most = kHeldBytesMost)
        : log_(std::move(log)), held_bytes_most_(held_bytes_most) {}

    Result<std::vector<TopicPtr>> topics() override;
    Result<TopicPtr> find(std::string_view name) override;
    Result<std::vector<std::vector<OffsetRange>>> ranges(std::span<const TopicPtr> topics) override;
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
    Result<void> truncate(const TopicPtr& topic) override;
    /// Refused: a transaction deletes all records that it sees, or none.
    Result<void> delete_before(const TopicEnds& ends) override;
    Result<void> check_create(const NewTopic& topic) override;
    Result<void> check_drop(const TopicPtr& topic) override;
    Result<void> check_alter(const TopicPtr& topic, TopicChange change) override;
    Result<bool> may_know(std::string_view name) override { return log_->may_know(name); }
    Result<bool> is_granted(std::string_view user, Privilege privilege,
                            std::string_view topic) override {
        return log_->is_granted(user, privilege, topic);
    }
    Node* node() override { return log_->node(); }

    /// The next `find` asks the log for the topic again, unless it is staged.
    void forget(std::string_view name);
    /// The topic without this transaction's changes; null if the transaction creates it.
    [[nodiscard]] TopicPtr committed(const TopicPtr& topic);

    /// Fixes the ranges of those that have none yet, as of one moment.
    [[nodiscard]] Result<void> take_snapshot(std::span<const TopicPtr> topics);
    [[nodiscard]] bool has_snapshot(const Topic& topic);
    [[nodiscard]] bool has_any_snapshot();
    /// Like `ranges`. The result holds until the transaction's next change.
    [[nodiscard]] Result<const std::vector<OffsetRange>*> ranges_of(const TopicPtr& topic);
    /// The offsets at which the transaction's own records begin. Needs a snapshot of the topic.
    [[nodiscard]] std::vector<std::int64_t> committed_ends(const Topic& topic);
    /// Changes whenever readers may see other records.
    [[nodiscard]] std::uint64_t version();

    [[nodiscard]] Result<void> check_write(const TopicPtr& topic);
    /// Without `may_be_read` the records need not be kept, since no other statement follows.
    [[nodiscard]] Result<void> add(std::vector<NewRecord> records, bool may_be_read);
    /// Readers see the records that were added. A statement calls it when it has written all, so
    /// that it does not read its own rows.
    void show_added();

    [[nodiscard]] Step set_savepoint();
    /// The step of the changes that are made now; 0 if there is no savepoint.
    [[nodiscard]] Step step();
    /// Fails if that would take back some of the records that have gone to the log, but not all.
    [[nodiscard]] Result<void> roll_back_to(Step step);
    void release_savepoints();

    /// Whether `commit` has anything of its own to write or to change.
    [[nodiscard]] bool has_changes();
    /// The topics of the log that `commit` drops.
    [[nodiscard]] std::vector<TopicPtr> dropped();
    /// `staged_commit.cc` says in which order. After an error the caller calls `roll_back`.
    [[nodiscard]] Result<void> commit(const CommitRequest& request);
    /// As `Writer::appended`.
    [[nodiscard]] std::span<const Appended> appended() const;
    /// Takes back what has reached the log, as far as it can.
    void roll_back();

  private:
    class Commit;

    struct Snapshot {
        std::vector<OffsetRange> committed;
        /// With the transaction's changes, if `version` is the present one.
        std::vector<OffsetRange> shown = {};
        std::uint64_t version = 0;
    };
    struct OwnRecords {
        TopicPtr topic;
        HeldRecords held = {};
        bool has_sent = false;
        /// Readers would miss records that were sent.
        bool is_unreadable = false;
    };
    /// The least and the greatest step of the records that are no longer held.
    struct SentSteps {
        Step least = 0;
        Step most = 0;
    };

    // These need the mutex.
    [[nodiscard]] Step present_step() const { return has_savepoints_ ? last_step_ : 0; }
    /// A copy of the topic's entry, or a new one. Fails if the topic was dropped.
    [[nodiscard]] Result<StagedTopic> entry_for(const TopicPtr& topic) const;
    void put(StagedTopic topic);
    /// The dropped entry whose topic has the name in the log until COMMIT; null if there is none.
    [[nodiscard]] const StagedTopic* replaced_by(const StagedTopic& topic) const;
    /// The topic in the log; null if there is none yet.
    [[nodiscard]] TopicPtr in_log(const StagedTopic& topic) const;
    [[nodiscard]] Result<void> check_new(const StagedTopic& topic);
    [[nodiscard]] Result<void> check_right(const TopicPtr& topic);
    [[nodiscard]] Result<void> fix_ranges(std::span<const TopicPtr> topics);
    [[nodiscard]] Result<const std::vector<OffsetRange>*> shown_ranges(const TopicPtr& topic);
    /// Null if readers see no records of the transaction in the topic.
    [[nodiscard]] const OwnRecords* readable_records(const Topic& topic) const;
    [[nodiscard]] std::uint64_t first_batch(const Topic& topic) const;
    [[nodiscard]] TopicEnds ends_of(const TopicPtr& topic) const;
    [[nodiscard]] Result<void> hold(std::vector<NewRecord> records, bool may_be_read);
    [[nodiscard]] Result<void> make_room();
    [[nodiscard]] bool can_send(const Topic& topic) const;
    [[nodiscard]] Result<void> send_early(OwnRecords& own);
    /// Creates the topic in the log, and notes it in `made_` under `id`.
    [[nodiscard]] Result<TopicPtr> make(const std::string& id, NewTopic topic);
    [[nodiscard]] Writer& writer();
    void take_back();

    const std::shared_ptr<Log> log_;
    const std::size_t held_bytes_most_;
    std::mutex mutex_;
    std::map<std::string, TopicPtr, std::less<>> found_;  ///< by the name that was asked for
    StagedTopics staged_;
    // By the topic's id.
    std::map<std::string, Snapshot> snapshots_;
    std::map<std::string, OwnRecords> own_;
    std::set<std::string> writable_;
    /// The topics that the log has created for staged ones. A rollback drops them.
    std::map<std::string, TopicPtr> made_;
    /// The changes that a rollback applies to topics which a commit has altered.
    std::vector<std::pair<TopicPtr, TopicChange>> reverts_;
    std::unique_ptr<Writer> writer_;
    std::optional<SentSteps> sent_;
    std::uint64_t version_ = 1;
    std::uint64_t batch_count_ = 0;
    Step last_step_ = 0;
    bool has_savepoints_ = false;
};

}  // namespace dlog::contract
