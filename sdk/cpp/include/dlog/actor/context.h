/// Messages, and the effects that an actor's handler can have. Part of <dlog/actor.h>.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <utility>

#include "dlog/actor/json.h"
#include "dlog/record.h"
#include "dlog/result.h"
#include "dlog/time.h"

namespace dlog {

namespace hosting {
struct Attempt;
}

/// A message of any type. Wherever a message is expected, a plain struct can be used instead: its
/// fields are the body, and its name, without namespaces and template arguments, is the type. A
/// member `static constexpr std::string_view kMessageType` overrides that name.
struct ActorMessage {
    std::string type;
    Json body;
};

struct Rejection {
    std::string reason;
};

/// The result of a handler that can reject its message. `T` is the reply to `ask`.
template <class T = void>
using ActorReply = std::expected<T, Rejection>;

/// Return this from a handler to discard its changes and effects. It does not count as a failure.
[[nodiscard]] inline std::unexpected<Rejection> reject(std::string reason) {
    return std::unexpected(Rejection{std::move(reason)});
}

namespace sdk {

/// Extracts `Pay` from `... [T = shop::Pay<int>]` (Clang) or `... [with T = shop::Pay; ...]` (GCC).
[[nodiscard]] constexpr std::string_view unqualified_name(std::string_view signature) {
    signature.remove_prefix(signature.find("T = ") + 4);
    signature = signature.substr(0, signature.rfind(']')).substr(0, signature.find(';'));
    std::size_t start = 0;
    std::size_t end = signature.size();
    for (std::size_t depth = 0, i = 0; i < signature.size(); ++i) {
        if (signature[i] == '<' && depth++ == 0) end = i;
        if (signature[i] == '>') --depth;
        if (signature[i] == ':' && depth == 0) start = i + 1, end = signature.size();
    }
    return signature.substr(start, end - start);
}

template <class T>
[[nodiscard]] constexpr std::string_view message_type() {
    if constexpr (requires { T::kMessageType; }) {
        return T::kMessageType;
    } else {
        return unqualified_name(__PRETTY_FUNCTION__);
    }
}

/// Returns the value of a mailbox record.
template <class Message>
[[nodiscard]] JsonWriter encode_message(const Message& message) {
    JsonWriter out{.text = "{", .problem = {}};
    if constexpr (std::same_as<Message, ActorMessage>) {
        out.member(message.type);
        write_json(out, message.body);
    } else {
        static_assert(std::is_aggregate_v<Message> && std::is_class_v<Message>,
                      "dlog: a message is a plain struct or a dlog::ActorMessage");
        out.member(message_type<Message>());
        write_json(out, message);
    }
    out.text += '}';
    return out;
}

}  // namespace sdk

/// The message that is being handled, and the handler's effects, which commit with the state or not
/// at all. It is valid only during the handler. An invalid argument fails the attempt.
class ActorContext {
  public:
    explicit ActorContext(hosting::Attempt& attempt) : attempt_(&attempt) {}
    ActorContext(const ActorContext&) = delete;
    ActorContext& operator=(const ActorContext&) = delete;

    [[nodiscard]] const std::string& type() const;
    [[nodiscard]] const std::string& key() const;
    /// Returns "TYPE/KEY".
    [[nodiscard]] std::string address() const;
    /// It is the same for each attempt. Pass it to other systems as an idempotency key.
    [[nodiscard]] const std::string& message_id() const;
    /// The sending actor's address, or an empty string. Any writer of the mailbox can forge it.
    [[nodiscard]] const std::string& sender() const;
    /// Starts at 1. Attempts that a host's failure interrupted may not be counted.
    [[nodiscard]] std::int64_t attempt() const;
    /// The host's time when this attempt started.
    [[nodiscard]] TimePoint now() const;

    /// Sends a message exactly once. Messages from one actor to another arrive in order.
    template <class Message>
    void tell(std::string_view type, std::string_view key, const Message& message) {
        send(type, key, sdk::encode_message(message));
    }
    /// Writes a record to an existing topic exactly once. Its timestamp is the time of the commit.
    void emit(const ProducerRecord& record);
    /// Sends this actor a message once, at a time or after a delay. The timer replaces one with the
    /// same name, and survives the host.
    template <class Message>
    void set_timer(std::string_view name, TimePoint time, const Message& message) {
        schedule(name, time, sdk::encode_message(message));
    }
    template <class Message>
    void set_timer(std::string_view name, TimeSpan delay, const Message& message) {
        set_timer(name, TimePoint(now().ms + (delay.ns + 999'999) / 1'000'000), message);
    }
    /// The timer's message is not delivered, even if it is already due.
    void cancel_timer(std::string_view name);
    /// Makes an actor a supervised child of this one, unless it has a supervisor.
    void spawn(std::string_view type, std::string_view key);
    template <class Message>
    void spawn(std::string_view type, std::string_view key, const Message& first) {
        spawn(type, key);
        tell(type, key, first);
    }
    /// Deletes the state and the timers after the handler. A later message finds the initial state.
    void delete_self();
    /// Fails the attempt when the handler returns, as an exception does.
    void fail(std::string_view error);

  private:
    void send(std::string_view type, std::string_view key, sdk::JsonWriter message);
    void schedule(std::string_view name, TimePoint time, sdk::JsonWriter message);

    hosting::Attempt* attempt_;
};

}  // namespace dlog
