/// Durable actors (docs/guides/sql/actors.md). An actor's address is a type and a key, its state is
/// a row of the table TYPE_state, and its state, messages and replies commit together. Requires
/// DLog brokers.
///
///     struct Pay { std::int64_t amount; std::string to; };
///     struct Receive { std::int64_t amount; };
///     struct Account {
///         using Handles = dlog::Messages<Pay, Receive>;
///         std::int64_t balance = 0;
///
///         void on(const Receive& receive) { balance += receive.amount; }
///         dlog::ActorReply<std::int64_t> on(const Pay& pay, dlog::ActorContext& context) {
///             if (pay.amount > balance) return dlog::reject("insufficient funds");
///             context.tell("accounts", pay.to, Receive{pay.amount});
///             return balance -= pay.amount;
///         }
///     };
///
///     auto host = client->host<Account>("accounts");
///     auto balance = client->actor("accounts", "ann").ask<std::int64_t>(Pay{30, "bob"}, 1s);
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "dlog/actor/context.h"
#include "dlog/actor/definition.h"
#include "dlog/actor/json.h"
#include "dlog/client.h"

namespace dlog {

namespace sdk {
class HostCore;
struct ReplySlot;
struct ActorAddress;
}  // namespace sdk

/// Options for `Client::host`.
struct HostOptions {
    /// The number of shards of a new type, at most 128. Zero accepts an existing type, or
    /// creates 8.
    std::int32_t partitions = 0;
    /// The host's name in TYPE_shards. The default is "HOSTNAME:PID".
    std::string host_id = {};
    /// Other hosts take over the shards of a host that has been silent for this long.
    TimeSpan session_timeout = TimeSpan::seconds(6);
    /// The most handlers that run at once in each shard.
    std::int32_t concurrency = 32;
    /// Each shard keeps at most this many actors in memory, each for `idle_timeout` after its use.
    std::int64_t actors_max = 10'000;
    TimeSpan idle_timeout = TimeSpan::seconds(60);
    /// Receives failures of handlers and shards, from any thread. It must not throw, block or close
    /// the host. The default writes to stderr.
    std::function<void(std::string_view line)> log = {};
};

/// Runs the shards that the type's consumer group assigns to it, and waits through outages. It has
/// its own connections and threads. Thread-safe.
class ActorHost {
  public:
    explicit ActorHost(std::shared_ptr<sdk::HostCore> core) : core_(std::move(core)) {}
    /// Use `Client::host` instead.
    [[nodiscard]] static Result<ActorHost> start(Client& client, std::string_view type,
                                                 sdk::Behavior behavior, HostOptions options);

    /// Returns the shards that the group has assigned to this host, sorted.
    [[nodiscard]] std::vector<std::int32_t> shards() const;
    /// Blocks until another thread closes the host, or an error such as a missing privilege ends
    /// it.
    [[nodiscard]] Result<void> wait() const;
    /// Commits the completed work and hands the shards to the other hosts, which repeat unfinished
    /// handlers. It waits for running handlers until they time out, so do not call it from one.
    /// Destroying the last copy of this object also closes the host.
    void close();

  private:
    std::shared_ptr<sdk::HostCore> core_;
};

/// Options for `Client::actor`.
struct ActorOptions {
    /// Bounds the mailbox: a send waits while the shard lags by this many offsets, and fails with
    /// kMailboxFull after its timeout. Zero means no bound.
    std::int64_t max_lag = 0;
    /// An existing topic whose name starts with "TYPE.replies.", instead of the shared
    /// TYPE.replies.
    std::string reply_to = {};
};

/// The reply to `ActorRef::request`.
class PendingReply {
  public:
    explicit PendingReply(std::shared_ptr<sdk::ReplySlot> slot) : slot_(std::move(slot)) {}

    /// Blocks until the reply arrives or the request times out. It fails like `ActorRef::ask`.
    template <class T = Json>
    [[nodiscard]] Result<T> get() const {
        Result<Json> reply = wait();
        if (!reply) return std::unexpected(std::move(reply).error());
        if constexpr (std::is_void_v<T>) {
            return {};
        } else {
            Result<T> value = reply->as<T>();
            return value ? std::move(value) : std::unexpected(misfit(value.error()));
        }
    }

  private:
    [[nodiscard]] Result<Json> wait() const;
    [[nodiscard]] static Error misfit(const Error& cause);
    std::shared_ptr<sdk::ReplySlot> slot_;
};

/// The address of an actor. Thread-safe, and cheap to copy. Each `timeout` defaults to the client's
/// `request_timeout`. An invalid address or message, or a type that does not exist, is kBadRequest.
/// In a handler, calls fail with kWouldBlock: use `ActorContext::tell`, which commits with the
/// state.
class ActorRef {
  public:
    explicit ActorRef(std::shared_ptr<const sdk::ActorAddress> address)
        : address_(std::move(address)) {}

    /// Sends a message, and returns when the mailbox has it.
    template <class Message>
    [[nodiscard]] Result<void> tell(const Message& message,
                                    std::optional<TimeSpan> timeout = {}) const {
        return send(sdk::encode_message(message), false, timeout).template get<void>();
    }
    /// Sends a message, and returns the handler's result once its effects are committed. Fails with
    /// kRejected and the handler's reason, with kDeadLetter and a text that starts with the dead
    /// letter's code, or with kBadResponse if the committed result does not fit `T`. If the error
    /// `is_unknown`, as after a timeout, the message may still take effect: do not simply resend
    /// it.
    template <class T = Json, class Message>
    [[nodiscard]] Result<T> ask(const Message& message,
                                std::optional<TimeSpan> timeout = {}) const {
        return request(message, timeout).template get<T>();
    }
    /// Like `ask`, but waits only for `max_lag`. A client's messages to one actor are handled in
    /// the order of the calls.
    template <class Message>
    [[nodiscard]] PendingReply request(const Message& message,
                                       std::optional<TimeSpan> timeout = {}) const {
        return send(sdk::encode_message(message), true, timeout);
    }

  private:
    [[nodiscard]] PendingReply send(sdk::JsonWriter message, bool wants_reply,
                                    std::optional<TimeSpan> timeout) const;
    std::shared_ptr<const sdk::ActorAddress> address_;
};

/// Creates the missing topics of an actor type, so that it can receive messages before it has a
/// host. Returns the number of shards. For `partitions`, see `HostOptions`.
[[nodiscard]] Result<std::int32_t> create_actor_type(Client& client, std::string_view type,
                                                     std::int32_t partitions = 0);
/// Returns, for each shard, the number of mailbox offsets that it has not passed. Transaction
/// markers count for about a second. Messages in the queue of a slow actor do not count.
[[nodiscard]] Result<std::vector<std::int64_t>> mailbox_lag(Client& client, std::string_view type);

template <class State>
Result<ActorHost> Client::host(std::string_view type, const ActorDefinition<State>& definition,
                               const HostOptions& options) {
    return ActorHost::start(*this, type, definition.behavior(), options);
}

template <class State>
Result<ActorHost> Client::host(std::string_view type, const ActorDefinition<State>& definition) {
    return host(type, definition, HostOptions());
}

template <class State>
Result<ActorHost> Client::host(std::string_view type, const HostOptions& options) {
    return host(type, ActorDefinition<State>(), options);
}

template <class State>
Result<ActorHost> Client::host(std::string_view type) {
    return host<State>(type, HostOptions());
}

}  // namespace dlog
