/// The actor's side of a session. Part of <dlog/session.h>.
///
///     struct Desk {
///         Progress session;
///         Turn on(const Reserve& reserve, auto reply) {
///             return std::move(reply).send(Quote{10 * reserve.seats});
///         }
///         Turn on(const Pay& pay, auto reply, dlog::ActorContext& context);
///     };
///     auto desks = dlog::sessions::host<Booking, Desk>(client, "bookings");
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "dlog/actor.h"
#include "dlog/actor/protocol.h"

namespace dlog::sessions {

/// The stored position of a session, which an actor keeps in a field named `session`. A *path* is
/// the message types since the start, separated by slashes, without the completed rounds of loops.
struct Progress {
    std::string step = {};                   ///< The path of the current step.
    std::int64_t turn = 0;                   ///< The number of accepted messages of the caller.
    std::string last = {};                   ///< The path that ends with the last of them.
    std::vector<ActorMessage> replies = {};  ///< The messages that the actor sent in response.
    /// A handler, such as that of a timer, sets this to a reason to reject all further steps.
    std::optional<std::string> aborted = {};
};

namespace detail {

/// Keeps the constructors private, so that a channel cannot be made for an arbitrary step.
struct Access {
    template <class Endpoint, class Content>
    static Endpoint make(Content content) {
        return Endpoint(std::move(content));
    }
};

/// Requests the `Progress`.
struct SessionStatus {};

/// The messages that a handler has sent, and the first problem with one of them.
struct Replies {
    std::vector<ActorMessage> messages = {};
    std::string problem = {};

    void add(std::string_view type, Result<Json> body);
    /// Returns the content, and leaves a problem behind.
    [[nodiscard]] Replies take();
};

/// A step of the dual protocol at run time. The steps form a graph, which is built on demand.
struct Node {
    struct Edge {
        std::string_view message;
        const Node& (*next)();
        void (*handle)(sdk::Invocation&);  ///< Null if the actor sends the message.
    };
    std::vector<Edge> edges;
};

[[nodiscard]] Result<ActorHost> host(Client& client, std::string_view type, sdk::Behavior behavior,
                                     const Node& first, const HostOptions& options);

}  // namespace detail

/// Collects a handler's replies, which commit with its state. `Protocol` is the rest of the dual.
/// Using a responder twice fails the attempt.
template <class Protocol>
class [[nodiscard]] Responder {
  public:
    template <class Message>
    auto send(const Message& message) && {
        using Next = Responder<decltype(detail::after_sending<Protocol, Message>())>;
        replies_.add(sdk::message_type<Message>(), Json::from(message));
        return detail::Access::make<Next>(replies_.take());
    }
    template <class Message>
    auto send(const Message& /*message*/) & {
        static_assert(sizeof(Message) == 0, "dlog: a step consumes its channel: use std::move");
    }
    Responder(Responder&& other) noexcept : replies_(other.replies_.take()) {}

  private:
    friend struct detail::Access;
    friend struct Turn;
    explicit Responder(detail::Replies replies) : replies_(std::move(replies)) {}
    detail::Replies replies_;
};

/// The result of a step's handler: a responder that has nothing more to send, or `dlog::reject`,
/// which leaves the session at its step.
struct Turn {
    // NOLINTBEGIN(google-explicit-constructor): made to convert
    template <class Protocol>
    Turn(Responder<Protocol>&& responder) : outcome(responder.replies_.take()) {
        using Step = detail::StepOf<Protocol>;
        if constexpr (Step::kSends) detail::Mistake<Step::expected() + ", not to return"> mistake;
    }
    Turn(std::unexpected<Rejection> rejection) : outcome(std::move(rejection)) {}
    // NOLINTEND(google-explicit-constructor)

    ActorReply<detail::Replies> outcome;
};

namespace detail {

template <class State, class M, class N>
void handle(sdk::Invocation& call) {
    sdk::invoke_handler<State, M>(call, State(), [](State& state, const M& m, ActorContext& with) {
        const auto reply = [] { return Access::make<Responder<N>>(Replies()); };
        if constexpr (requires { Turn(state.on(m, reply(), with)); }) {
            return Turn(state.on(m, reply(), with)).outcome;
        } else if constexpr (requires { Turn(state.on(m, reply())); }) {
            return Turn(state.on(m, reply())).outcome;
        } else {
            Mistake<Words() + "dlog: the actor needs the handler: Turn on(const " +
                    sdk::message_type<M>() + "&, auto reply)">
                mistake;
        }
    });
}

template <class State, class P>
const Node& node_of();

template <class State, bool receives, class... Ms, class... Ns>
Node node_with(Branches<Branch<Ms, Ns>...> /*alternatives*/) {
    if constexpr (receives) {
        return {{{sdk::message_type<Ms>(), &node_of<State, Ns>, &handle<State, Ms, Ns>}...}};
    } else {
        return {{{sdk::message_type<Ms>(), &node_of<State, Ns>, nullptr}...}};
    }
}

template <class State, class P>
const Node& node_of() {
    // It is never destroyed, because a host can still run while the process exits.
    static const Node* const node =
        new Node(node_with<State, StepOf<P>::kReceives>(typename StepOf<P>::Alternatives()));
    return *node;
}

}  // namespace detail

/// Like `Client::host`, for actors that follow the dual of `Protocol`. `State` needs a field
/// `Progress session`, and a handler `Turn on(const M&, auto reply)` for each message that the
/// caller sends, optionally with an `ActorContext&`. `Handles` lists only the messages outside the
/// protocol, such as timers, which are accepted at any step; otherwise this fails with kBadRequest.
template <class Protocol, class State>
[[nodiscard]] Result<ActorHost> host(Client& client, std::string_view type,
                                     const HostOptions& options = {}) {
    static_assert(detail::StepOf<Protocol>::kSends,
                  "dlog: a protocol is written from the caller's side, and starts by sending");
    static_assert(
        requires(State state, Progress* field) { field = &state.session; },
        "dlog: the actor needs the field `dlog::sessions::Progress session`");
    ActorDefinition<State> definition;
    definition.template on<detail::SessionStatus>(
        [](State& state, detail::SessionStatus, ActorContext&) { return state.session; });
    return detail::host(client, type, definition.behavior(),
                        detail::node_of<State, Dual<Protocol>>(), options);
}

}  // namespace dlog::sessions
