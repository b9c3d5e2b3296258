/// Connects a group member, which runs on the client thread, with the user's thread, which handles
/// rebalance events inside `poll`.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "client/consumer/group_member.h"
#include "client/consumer/read_committed.h"
#include "dlog/consumer.h"
#include "port/sync.h"
#include "port/task.h"
#include "sdk/core.h"

namespace dlog::sdk {

[[nodiscard]] client::GroupMemberConfig member_config(const GroupOptions& options);
[[nodiscard]] inline client::Isolation isolation_of(const ConsumerOptions& options) {
    return static_cast<client::Isolation>(options.isolation);
}

class GroupSession final : public client::GroupListener {
  public:
    /// One rebalance event, which the user's thread handles.
    struct Event {
        enum class Kind : std::uint8_t { kAssigned, kRevoked, kLost } kind = Kind::kAssigned;
        client::TopicPartitions partitions;
        /// For kAssigned: the start offset of each partition that has one.
        std::map<std::pair<std::string, std::int32_t>, Offset> starts;
    };

    /// Both callbacks run on the client thread: `ring` for an event, and `tell` for an error.
    GroupSession(client::Cluster& cluster, const ConsumerOptions& options,
                 std::function<void()> ring, std::function<void(const client::Error&)> tell);

    // Only for the client thread.
    [[nodiscard]] client::GroupMember& member() { return member_; }
    /// Wakes the member after `take`, `finish` or `cancel`.
    void hear() { heard_.notify_all(); }
    port::Task<void> revoked(client::TopicPartitions partitions) override;
    port::Task<void> lost(client::TopicPartitions partitions) override;
    port::Task<void> assigned(client::TopicPartitions added) override;
    void failed(client::Error error) override { tell_(error); }
    [[nodiscard]] Instant last_poll() const override { return Instant{last_poll_ns_.load()}; }

    // These are thread-safe.
    /// Records a poll. Returns true if the poll interval was exceeded, so the member must be woken.
    bool polled(Instant now);
    [[nodiscard]] std::optional<Event> take();
    void finish();
    /// Stops delivering events. The member continues as if each had been handled.
    void cancel();

  private:
    port::Task<void> pass(Event event);
    [[nodiscard]] bool is_over();
    port::Task<void> find_starts(Event* event);
    port::Task<client::Result<void>> find_committed(Event* event);
    port::Task<client::Result<void>> find_missing(Event* event);

    client::Cluster& cluster_;
    const client::GroupMemberConfig config_;
    const MissingOffset on_missing_offset_;
    const client::Isolation isolation_;
    const std::function<void()> ring_;
    const std::function<void(const client::Error&)> tell_;
    std::atomic<std::int64_t> last_poll_ns_;
    port::Notifier heard_;

    std::mutex mutex_;
    std::optional<Event> event_;
    bool is_under_way_ = false;
    bool is_cancelled_ = false;

    client::GroupMember member_;
};

}  // namespace dlog::sdk
