#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <list>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "dlog/reactive.h"
#include "protocol/error_code.h"
#include "sdk/convert.h"

namespace dlog::reactive {

namespace {

using PartitionKey = std::pair<std::string, std::int32_t>;
using Offsets = std::map<PartitionKey, std::int64_t>;

constexpr std::chrono::milliseconds kPollInterval(100);

/// The part of a subscription that other threads change.
class Demand final : public Subscription {
  public:
    enum class State : std::uint8_t { kOpen, kCancelled, kMisused, kClosed };

    void request(std::int64_t n) override {
        if (n < 1) return end(State::kMisused);
        const std::lock_guard lock(mutex_);
        count_ += std::min(n, INT64_MAX - count_);  // §3.17
        changed_.notify_one();
    }
    void cancel() override { end(State::kCancelled); }
    void acknowledge(const Record& record) override {
        const std::lock_guard lock(mutex_);
        std::int64_t& next = acknowledged_[{std::string(record.topic), record.partition}];
        next = std::max(next, record.offset + 1);
    }

    void end(State why) {
        const std::lock_guard lock(mutex_);
        if (state_ == State::kOpen) state_ = why;
        changed_.notify_one();
    }
    [[nodiscard]] State state() const { return state_; }
    /// Returns false if the subscription has ended, or has had no demand for the whole `timeout`.
    [[nodiscard]] bool wait(std::chrono::milliseconds timeout) {
        std::unique_lock lock(mutex_);
        changed_.wait_for(lock, timeout, [&] { return count_ > 0 || state_ != State::kOpen; });
        return count_ > 0 && state_ == State::kOpen;
    }
    [[nodiscard]] bool take_one() {
        const std::lock_guard lock(mutex_);
        return count_ > 0 && state_ == State::kOpen && count_-- > 0;
    }
    [[nodiscard]] Offsets take_acknowledged() {
        const std::lock_guard lock(mutex_);
        return std::exchange(acknowledged_, {});
    }

  private:
    std::mutex mutex_;
    std::condition_variable changed_;
    std::int64_t count_ = 0;
    std::atomic<State> state_ = State::kOpen;
    Offsets acknowledged_;
};

/// After such a failure of a commit, the partition's next owner repeats the records.
bool is_caused_by_rebalance(const Error& error) {
    using enum protocol::ErrorCode;
    const auto code = static_cast<protocol::ErrorCode>(error.code);
    return code == kRebalanceInProgress || code == kIllegalGeneration || code == kUnknownMemberId;
}

/// The part of a subscription that belongs to its thread.
class Emitter final : private RebalanceObserver {
  public:
    Emitter(Demand& demand, Subscriber<Record>& subscriber)
        : demand_(demand), subscriber_(subscriber) {}

    /// Returns when the subscription has ended.
    [[nodiscard]] Result<void> run(Client& client, const std::vector<std::string>& topics,
                                   const TopicPublisherOptions& options) {
        const bool at_end = options.starts_at_end;
        DLOG_TRY_ASSIGN(
            consumer_,
            client.consumer(
                {.queued_bytes_max = 4 << 20,
                 .poll_records_max = 500,
                 .on_missing_offset = at_end ? MissingOffset::kEnd : MissingOffset::kBeginning,
                 .isolation = Isolation::kReadCommitted,
                 .group = {.id = options.group, .commits_by_itself = false, .observer = this}}));
        const std::vector<std::string_view> names(topics.begin(), topics.end());
        if (!options.group.empty() || names.empty()) {
            DLOG_TRY(consumer_->subscribe(names.data(), names.size()));
            has_group_ = true;
        }
        for (std::size_t i = 0; !has_group_ && i < names.size(); ++i) {
            DLOG_TRY(consumer_->assign_topic(names[i], at_end ? From::end() : From::beginning()));
        }
        Result<void> outcome;
        while (outcome && demand_.state() == Demand::State::kOpen) outcome = step();
        static_cast<void>(consumer_->close());  // This revokes the partitions, which commits.
        return outcome;
    }

  private:
    [[nodiscard]] Result<void> step() {
        DLOG_TRY(commit());
        // Pausing discards the prefetched records, so a short gap in the demand must not cause it.
        if (!demand_.wait(5 * kPollInterval)) {
            if (!has_group_ || demand_.state() != Demand::State::kOpen) return {};
            set_paused(true);
            return poll(TimeSpan());  // This keeps the group membership, and returns no record.
        }
        if (!held_ || next_ == held_->end()) {
            set_paused(false);
            return poll(kPollInterval);
        }
        for (; next_ != held_->end(); ++next_) {
            const Record& record = *next_;
            const bool is_revoked =
                !revoked_.empty() &&
                revoked_.contains({std::string(record.topic), record.partition});
            if (is_revoked) continue;
            if (!demand_.take_one()) break;
            subscriber_.on_next(record);
        }
        return {};
    }

    [[nodiscard]] Result<void> poll(TimeSpan timeout) {
        Result<Records> records = consumer_->poll(timeout);
        if (!records && !records.error().is_retriable) return unexpected(records.error());
        if (!records || records->empty()) return {};
        DLOG_ASSERT(!is_paused_);
        held_ = *std::move(records);
        next_ = held_->begin();
        revoked_.clear();
        return {};
    }

    [[nodiscard]] Result<void> commit() {
        for (const auto& [key, offset] : demand_.take_acknowledged()) {
            if (!assigned_.contains(key)) continue;
            Result<void> done = consumer_->commit_sync({key.first, key.second}, offset);
            if (done || done.error().is_retriable || is_caused_by_rebalance(done.error())) continue;
            return done;
        }
        return {};
    }

    void set_paused(bool is_paused) {
        if (!std::exchange(is_paused_, is_paused) && !is_paused) return;
        for (const auto& [topic, partition] : assigned_) {
            static_cast<void>(is_paused ? consumer_->pause({topic, partition})
                                        : consumer_->resume({topic, partition}));
        }
    }

    void assigned(PartitionList partitions) override {
        for (const TopicPartition& each : partitions) assigned_.emplace(each.topic, each.partition);
        set_paused(is_paused_);
    }
    void revoked(PartitionList partitions) override {
        static_cast<void>(commit());
        lost(partitions);
    }
    void lost(PartitionList partitions) override {
        for (const TopicPartition& each : partitions) {
            assigned_.erase(*revoked_.emplace(each.topic, each.partition).first);
        }
    }

    Demand& demand_;
    Subscriber<Record>& subscriber_;
    std::set<PartitionKey> assigned_;
    std::set<PartitionKey> revoked_;  ///< Their records in `held_` belong to the next owner.
    std::optional<Consumer> consumer_;
    std::optional<Records> held_;
    const Record* next_ = nullptr;
    bool has_group_ = false;
    bool is_paused_ = false;
};

}  // namespace

struct TopicPublisher::Core {
    struct Running {
        std::shared_ptr<Demand> demand = std::make_shared<Demand>();
        std::atomic<bool> has_ended = false;
        std::jthread thread;
    };

    /// Signals come only from this thread, so they are serial (§1.3) and never recursive (§3.3).
    void run(const std::shared_ptr<Demand>& demand, Subscriber<Record>& subscriber) const {
        subscriber.on_subscribe(demand);
        const Result<void> outcome = Emitter(*demand, subscriber).run(client, topics, options);
        if (demand->state() == Demand::State::kCancelled) return;
        if (!outcome) return subscriber.on_error(outcome.error());
        subscriber.on_error(
            demand->state() == Demand::State::kMisused
                ? sdk::error_of(ErrorKind::kBadRequest,
                                "request needs a positive number (Reactive Streams §3.9)")
                : sdk::error_of(ErrorKind::kClosed, "the publisher was destroyed"));
    }

    Client& client;
    const std::vector<std::string> topics;
    const TopicPublisherOptions options;
    std::mutex mutex = {};
    std::list<Running> subscriptions = {};
};

TopicPublisher::TopicPublisher(Client& client, std::vector<std::string> topics,
                               TopicPublisherOptions options)
    : core_(new Core{client, std::move(topics), std::move(options)}) {}

TopicPublisher::~TopicPublisher() {
    for (Core::Running& each : core_->subscriptions) each.demand->end(Demand::State::kClosed);
}

void TopicPublisher::subscribe(std::shared_ptr<Subscriber<Record>> subscriber) {
    DLOG_ASSERT(subscriber != nullptr);
    const std::lock_guard lock(core_->mutex);
    core_->subscriptions.remove_if([](const Core::Running& each) { return each.has_ended.load(); });
    Core::Running& running = core_->subscriptions.emplace_back();
    running.thread = std::jthread([core = core_.get(), &running, subscriber]() mutable {
        core->run(running.demand, *subscriber);
        subscriber.reset();  // §3.13
        running.has_ended = true;
    });
}

}  // namespace dlog::reactive
