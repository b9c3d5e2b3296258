#include "cli/records/group_reader.h"

#include <map>
#include <optional>
#include <utility>

#include "base/result.h"
#include "cli/records/partition_reader.h"
#include "client/consumer/group_member.h"
#include "port/clock.h"

namespace dlog::cli {

namespace {

constexpr Duration kCommitInterval = seconds(1);

/// A group member that reads its assigned partitions. The rebalance callbacks run while `run` is
/// suspended.
class GroupReader final : public client::GroupListener {
  public:
    GroupReader(Session& session, const ConsumePlan& plan)
        : session_(session),
          plan_(plan),
          reader_(session, plan),
          member_(session.cluster, {.group = plan.group, .instance_id = {}}, *this) {}

    port::Task<int> run();
    /// Makes `run` shut down gracefully.
    void stop();

    port::Task<void> revoked(client::TopicPartitions partitions) override;
    port::Task<void> lost(client::TopicPartitions partitions) override;
    port::Task<void> assigned(client::TopicPartitions added) override;
    void failed(client::Error error) override;
    [[nodiscard]] Instant last_poll() const override { return last_step_; }

  private:
    [[nodiscard]] port::Clock& clock() const { return session_.ports.clock; }
    [[nodiscard]] bool is_over() const;
    void subscribe();
    port::Task<void> request_children();
    port::Task<client::Result<void>> commit(std::vector<client::CommittedOffset> offsets);
    port::Task<client::Result<void>> add(const client::TopicPartitions* partitions);
    port::Task<int> finish();

    Session& session_;
    const ConsumePlan& plan_;
    PartitionReader reader_;
    Instant last_step_;
    Instant last_commit_;
    std::map<TopicPartition, Offset> committed_;
    /// True if the member has its assignment and no rebalance is in progress.
    bool is_settled_ = false;
    /// The member reads a sealed partition to its end, after which the group gets the children.
    bool has_parent_ = false;
    bool is_stopping_ = false;
    std::optional<client::Error> failure_;
    port::Notifier changed_;
    client::GroupMember member_;
};

port::Task<int> GroupReader::run() {
    for (const std::string& topic : plan_.topics) {
        const auto known = co_await session_.cluster.topic(topic, false, session_.deadline());
        if (!known) co_return tell(known.error());
    }
    subscribe();
    last_step_ = last_commit_ = clock().now();
    member_.start();
    while (!is_over()) {
        last_step_ = clock().now();
        if (!reader_.has_work()) {
            if (has_parent_ && is_settled_) co_await request_children();
            static_cast<void>(co_await changed_.wait_until(clock(), last_step_ + kCommitInterval));
            continue;
        }
        const auto stepped = co_await reader_.step();
        if (!stepped) failure_ = stepped.error();
        if (clock().now() - last_commit_ < kCommitInterval) continue;
        // Ignore a failure: the next commit retries it, or the partition has already been
        // reassigned.
        static_cast<void>(co_await commit(reader_.printed()));
    }
    co_return co_await finish();
}

void GroupReader::subscribe() {
    if (plan_.pattern.empty()) {
        member_.subscribe(plan_.topics);
    } else {
        member_.subscribe_pattern(plan_.pattern);
    }
}

/// Commits the parents, and rejoins without waiting for the next heartbeat. `run` retries a failed
/// commit.
port::Task<void> GroupReader::request_children() {
    const auto committed = co_await commit(reader_.printed());
    if (committed && is_settled_) subscribe();
}

bool GroupReader::is_over() const {
    const bool is_at_end = !plan_.follows && is_settled_ && !reader_.has_work() && !has_parent_;
    return is_stopping_ || failure_ || reader_.is_full() || is_at_end;
}

void GroupReader::stop() {
    is_stopping_ = true;
    reader_.interrupt();
    changed_.notify_all();
}

port::Task<int> GroupReader::finish() {
    is_stopping_ = true;
    const auto committed = co_await commit(reader_.printed());
    const auto left = co_await member_.leave(session_.deadline());
    co_await reader_.close();
    if (failure_) co_return tell(*failure_);
    if (!committed) co_return tell(committed.error());
    co_return left ? reader_.exit_code() : tell(left.error());
}

port::Task<client::Result<void>> GroupReader::commit(std::vector<client::CommittedOffset> offsets) {
    last_commit_ = clock().now();
    std::erase_if(offsets, [this](const client::CommittedOffset& one) {
        const auto known = committed_.find({one.topic, one.partition});
        return known != committed_.end() && known->second == one.offset;
    });
    DLOG_CO_TRY(co_await member_.commit(offsets, session_.deadline()));
    for (const client::CommittedOffset& one : offsets) {
        committed_[{one.topic, one.partition}] = one.offset;
    }
    co_return client::Result<void>();
}

port::Task<void> GroupReader::revoked(client::TopicPartitions partitions) {
    is_settled_ = false;
    auto offsets = co_await reader_.remove(std::move(partitions));
    // If this commit is rejected, the next owner prints these records again.
    static_cast<void>(co_await commit(std::move(offsets)));
}

port::Task<void> GroupReader::lost(client::TopicPartitions partitions) {
    is_settled_ = false;
    static_cast<void>(co_await reader_.remove(std::move(partitions)));
}

port::Task<void> GroupReader::assigned(client::TopicPartitions added) {
    const auto outcome = co_await add(&added);
    if (!outcome) failure_ = outcome.error();
    is_settled_ = true;
    changed_.notify_all();
}

void GroupReader::failed(client::Error error) {
    failure_ = std::move(error);
    stop();
}

/// Each partition resumes at the group's committed offset. If there is none, or it is out of range,
/// --from applies.
port::Task<client::Result<void>> GroupReader::add(const client::TopicPartitions* partitions) {
    has_parent_ = false;
    if (partitions->empty()) co_return client::Result<void>();
    DLOG_CO_TRY_ASSIGN(
        const auto committed,
        co_await client::committed_offsets(session_.cluster, plan_.group, session_.deadline(),
                                           plan_.isolation == client::Isolation::kReadCommitted));
    committed_.clear();
    for (const client::CommittedOffset& one : committed) {
        committed_[{one.topic, one.partition}] = one.offset;
    }
    for (const auto& [topic, numbers] : *partitions) {
        DLOG_CO_TRY_ASSIGN(const auto info,
                           co_await session_.cluster.shape_of(topic, session_.deadline()));
        const HashRanges* const layout = info->ranges.get();
        if (layout != nullptr && plan_.start != client::StartPoint()) {
            co_return unexpected(client::Error{
                .kind = client::ErrorKind::kRefused,
                .detail = "topic " + topic +
                          " has partitioning=range, so --from does not apply to a group; move the "
                          "group with `dlog group reset`"});
        }
        DLOG_CO_TRY_ASSIGN(const auto ranges,
                           co_await find_ranges(session_, &plan_, topic, numbers));
        for (auto [partition, range] : ranges) {
            const auto known = committed_.find(partition);
            const bool is_there = known != committed_.end() && known->second >= range.first &&
                                  known->second <= range.end;
            if (is_there) range.begin = known->second;
            if (layout != nullptr && layout->has(partition.second) &&
                range.end >= layout->at(partition.second).barrier)
                has_parent_ = true;
            reader_.add(partition, range);
        }
    }
    co_return client::Result<void>();
}

}  // namespace

port::Task<int> read_in_group(Session& session, ConsumePlan plan) {
    GroupReader reader(session, plan);
    session.stop = [&reader] { reader.stop(); };
    const int exit_code = co_await reader.run();
    session.stop = nullptr;
    co_return exit_code;
}

}  // namespace dlog::cli
