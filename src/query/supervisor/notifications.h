/// LISTEN: follows the topic of notifications for the sessions of one core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "base/buffer.h"
#include "client/consumer/fetcher.h"
#include "contract/error.h"
#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"
#include "record/reader.h"
#include "supervisor/internal_client.h"

namespace dlog::supervisor {

/// Creates the topic if it is missing. `client` may create every topic.
[[nodiscard]] port::Task<contract::Result<void>> provide_notifications_topic(InnerClient* client);

/// The channels of one session, and the notifications that its client has not got yet.
struct Listener {
    /// Each with the first offset that is for this session.
    std::map<std::string, std::int64_t> channels;
    std::deque<Buffer> waiting;  ///< NotificationResponse messages
    std::size_t waiting_bytes = 0;
    /// Too many have waited, and were dropped. The session has to end.
    bool has_overflowed = false;
    /// Called when notifications have come, or were dropped.
    std::function<void()> on_change;
};

/// Belongs to its core. It reads the topic as the node's owner while a session listens, so callers
/// check that a listener's user may read it.
class Notifications {
  public:
    using ListenerPtr = std::shared_ptr<Listener>;

    static constexpr std::size_t kChannelsMost = 10'000;
    static constexpr std::size_t kListenerBytesMost = std::size_t{32} << 20;
    static constexpr std::size_t kCoreBytesMost = std::size_t{256} << 20;

    Notifications(node::Core& core, const InnerAccess& access) : core_(core), access_(access) {}
    Notifications(const Notifications&) = delete;
    Notifications& operator=(const Notifications&) = delete;

    /// The listener gets what is committed from now on. `client` finds out where that begins.
    [[nodiscard]] port::Task<contract::Result<void>> listen(ListenerPtr listener, std::string channel,
                                                          InnerClient* client);
    void unlisten(const ListenerPtr& listener, const std::string& channel);
    void remove(const ListenerPtr& listener);

    /// Returns when the listeners have what was committed before the call, or after a short time.
    [[nodiscard]] port::Task<void> catch_up(InnerClient* client);
    /// Takes waiting messages, up to about a MiB.
    [[nodiscard]] Buffer take(Listener& listener);

  private:
    /// One run of following the topic.
    struct Follower {
        Follower(node::Core& core, const InnerAccess& access)
            : client(core, access, {.is_owner = true}) {}
        InnerClient client;
        std::string topic_id;
        std::int64_t position = 0;
    };

    [[nodiscard]] port::Task<void> follow(std::shared_ptr<Follower> follower);
    /// Returns after an error, or when the topic is another one.
    [[nodiscard]] port::Task<void> fetch(Follower* follower);
    void deliver(ByteView batch, Offset from);
    void deliver(const record::Record& record, std::set<ListenerPtr>& changed);
    void overflow(Listener& listener);
    /// Empty if there is no such topic.
    [[nodiscard]] std::string topic_id() const;

    node::Core& core_;
    const InnerAccess& access_;
    std::map<std::string, std::set<ListenerPtr>, std::less<>> by_channel_;
    std::set<ListenerPtr> listeners_;
    std::size_t waiting_bytes_ = 0;
    std::shared_ptr<Follower> follower_;  ///< null while nobody listens
    port::Notifier moved_;
};

}  // namespace dlog::supervisor
