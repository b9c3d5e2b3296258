/// Implements LISTEN by consuming the notifications topic for the sessions of one core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/buffer.h"
#include "client/consumer/fetcher.h"
#include "contract/error.h"
#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"
#include "record/reader.h"
#include "supervisor/internal_client.h"

namespace dlog::supervisor {

/// Creates the topic if it is missing. `client` must be allowed to create any topic.
[[nodiscard]] port::Task<contract::Result<void>> provide_notifications_topic(InternalClient* client,
                                                                             std::string topic);

/// One session's channels and undelivered notifications.
struct Listener {
    /// Maps each channel to the first offset to deliver to this session.
    std::map<std::string, std::int64_t> channels;
    std::deque<Buffer> waiting;  ///< NotificationResponse messages
    std::size_t waiting_bytes = 0;
    /// The queue overflowed and was dropped. The session must be terminated.
    bool has_overflowed = false;
    /// Called when notifications arrive or are dropped.
    std::function<void()> on_change;
};

/// Belongs to its core. While any session listens, it reads the topic as the node's owner, so
/// callers must check that the listener's user may read it.
class Notifications {
  public:
    using ListenerPtr = std::shared_ptr<Listener>;

    static constexpr std::size_t kChannelsMax = 10'000;
    static constexpr std::size_t kListenerBytesMax = std::size_t{32} << 20;
    static constexpr std::size_t kCoreBytesMax = std::size_t{256} << 20;

    /// All listeners of a tenant together have only kListenerBytesMax.
    Notifications(node::Core& core, const InternalAccess& access, std::string_view tenant);
    Notifications(const Notifications&) = delete;
    Notifications& operator=(const Notifications&) = delete;

    [[nodiscard]] const std::string& topic_name() const { return topic_name_; }

    /// Subscribes to notifications committed from now on. `client` looks up the start offset.
    [[nodiscard]] port::Task<contract::Result<void>> listen(ListenerPtr listener,
                                                            std::string channel,
                                                            InternalClient* client);
    void unlisten(const ListenerPtr& listener, const std::string& channel);
    void remove(const ListenerPtr& listener);

    /// Waits, with a short timeout, until listeners have everything committed before this call.
    [[nodiscard]] port::Task<void> catch_up(InternalClient* client);
    /// Dequeues pending messages, up to about 1 MiB.
    [[nodiscard]] Buffer take(Listener& listener);

  private:
    /// The state of one consumer of the topic.
    struct Follower {
        Follower(node::Core& core, const InternalAccess& access)
            : client(core, access, {.is_owner = true}) {}
        InternalClient client;
        std::string topic_id;
        std::int64_t position = 0;
    };

    [[nodiscard]] port::Task<void> follow(std::shared_ptr<Follower> follower);
    /// Returns after an error, or when the topic has been deleted or recreated.
    [[nodiscard]] port::Task<void> fetch(Follower* follower);
    void deliver(ByteView batch, Offset from);
    void deliver(const record::Record& record, std::set<ListenerPtr>& changed);
    void overflow(Listener& listener);
    /// Returns an empty string if the topic does not exist.
    [[nodiscard]] std::string topic_id() const;

    node::Core& core_;
    const InternalAccess& access_;
    const std::string topic_name_;
    const std::size_t waiting_bytes_max_;
    std::map<std::string, std::set<ListenerPtr>, std::less<>> by_channel_;
    std::set<ListenerPtr> listeners_;
    std::size_t waiting_bytes_ = 0;
    std::shared_ptr<Follower> follower_;  ///< null while there are no listeners
    port::Notifier moved_;
};

}  // namespace dlog::supervisor
