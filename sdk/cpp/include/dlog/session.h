/// Session types (docs/guides/sql/actor-patterns.md). A protocol describes a conversation with one
/// actor from the caller's side. The compiler checks both sides, and the actor's row stores the
/// current step.
///
///     using namespace dlog::sessions;
///     using Booking = Send<Reserve, Receive<Quote, Send<Pay, Receive<Ticket, End>>>>;
///
///     auto reserved = start<Booking>(client.actor("bookings", "7")).send(Reserve{2});
///     auto quoted = std::move(*reserved).receive();
///     auto paid = std::move(quoted->next).send(Pay{quoted->message.price});
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "dlog/actor.h"
#include "dlog/actor/protocol.h"
#include "dlog/actor/responder.h"

namespace dlog::sessions {

template <class Protocol>
class Channel;

namespace detail {

/// The caller's connection to a session, without its protocol.
struct Link {
    ActorRef actor;
    Progress progress = {};
    std::size_t received = 0;  ///< The number of `progress.replies` that have been received.
};
using LinkPtr = std::unique_ptr<Link>;

// These fail if `link` is null.
[[nodiscard]] Result<void> send(Link* link, std::string_view type, Result<Json> body,
                                std::optional<TimeSpan> timeout);
[[nodiscard]] Result<const ActorMessage*> receive(Link* link);
[[nodiscard]] Error mismatch(std::string_view detail);
[[nodiscard]] Result<Progress> progress_of(const ActorRef& actor, std::optional<TimeSpan> timeout);

template <class... Handlers>
struct Overloads : Handlers... {
    using Handlers::operator()...;
};

}  // namespace detail

/// A received message, and the channel for the rest of the protocol.
template <class Message, class Next>
struct Received {
    Message message;
    Channel<Next> next;
};

/// The caller's side of a session, at the first step of `Protocol`. Each step consumes the channel,
/// even if it fails: `resume` then finds out where the session is. A step of a consumed channel
/// fails with kBadRequest, and a reply that is not in the protocol with kBadResponse.
template <class Protocol>
class [[nodiscard]] Channel {
    using Step = detail::StepOf<Protocol>;

  public:
    /// Sends a message, and returns the next channel when the actor has committed its step. Fails
    /// like `ActorRef::ask`. The reason of kRejected starts with "out of order:" if the session is
    /// not where this channel has left it, and with "aborted:" if the actor has aborted it.
    template <class Message>
    [[nodiscard]] auto send(const Message& message, std::optional<TimeSpan> timeout = {}) && {
        using Next = Channel<decltype(detail::after_sending<Protocol, Message>())>;
        detail::LinkPtr link = std::move(link_);
        Result<void> sent =
            detail::send(link.get(), sdk::message_type<Message>(), Json::from(message), timeout);
        if (!sent) return Result<Next>(std::unexpect, std::move(sent).error());
        return Result<Next>(detail::Access::make<Next>(std::move(link)));
    }

    /// Without arguments, returns a `Result<Received<Message, Next>>`. An `Offer` needs a function
    /// `Result<T> f(Message, Channel<Next>)` for each alternative, and returns the result of the
    /// one that the actor chose. It never blocks, because `send` has waited for the replies.
    template <class... Handlers>
    [[nodiscard]] auto receive(Handlers... handlers) && {
        if constexpr (!Step::kReceives) {
            detail::Mistake<Step::expected() + ", not to receive"> mistake;
        } else if constexpr (sizeof...(Handlers) == 0 && Step::kCount == 1) {
            return dispatch(typename Step::Alternatives(), []<class M, class N>(M m, Channel<N> n) {
                return Result<Received<M, N>>(Received<M, N>{std::move(m), std::move(n)});
            });
        } else {
            return dispatch(typename Step::Alternatives(),
                            detail::Overloads<Handlers...>{std::move(handlers)...});
        }
    }

    /// Compiles only at the end of the protocol. It sends nothing.
    void close() && {
        if constexpr (Step::kCount > 0) detail::Mistake<Step::expected() + ", not to close"> error;
        link_.reset();
    }

    template <class... Arguments>
    auto send(const Arguments&...) & {
        static_assert(sizeof(Protocol) == 0, "dlog: a step consumes its channel: use std::move");
    }
    template <class... Arguments>
    auto receive(const Arguments&...) & {
        static_assert(sizeof(Protocol) == 0, "dlog: a step consumes its channel: use std::move");
    }

  private:
    friend struct detail::Access;
    explicit Channel(detail::LinkPtr link) : link_(std::move(link)) {}

    template <class M, class N, class Handler>
    static auto call(Handler& handler, const Json& body, detail::LinkPtr link) {
        if constexpr (!std::is_invocable_v<Handler&, M, Channel<N>>) {
            detail::Mistake<detail::Words() + "dlog: receive needs a function for the message " +
                            sdk::message_type<M>()>
                mistake;
        } else {
            using Outcome = std::invoke_result_t<Handler&, M, Channel<N>>;
            static_assert(std::is_constructible_v<Outcome, std::unexpected<Error>>,
                          "dlog: the functions of receive must return a dlog::Result");
            Result<M> message = body.as<M>();
            if (!message) return Outcome(std::unexpected(detail::mismatch(message.error().text)));
            return handler(*std::move(message), detail::Access::make<Channel<N>>(std::move(link)));
        }
    }

    template <class... Ms, class... Ns, class Handler>
    auto dispatch(detail::Branches<detail::Branch<Ms, Ns>...> /*offer*/, Handler handler) {
        detail::LinkPtr link = std::move(link_);
        using Outcome = std::common_type_t<decltype(call<Ms, Ns>(handler, Json(), nullptr))...>;
        const Result<const ActorMessage*> reply = detail::receive(link.get());
        if (!reply) return Outcome(std::unexpected(reply.error()));
        std::optional<Outcome> outcome;
        (void)(((*reply)->type == sdk::message_type<Ms>() &&
                (outcome.emplace(call<Ms, Ns>(handler, (*reply)->body, std::move(link))), true)) ||
               ...);
        if (outcome) return Outcome(*std::move(outcome));
        return Outcome(std::unexpected(detail::mismatch("it sent " + (*reply)->type)));
    }

    detail::LinkPtr link_;
};

/// Returns the channel of a new session without contacting the actor. Each actor has one session,
/// so the first `send` is rejected if the key has been used.
template <class Protocol>
Channel<Protocol> start(ActorRef actor) {
    return detail::Access::make<Channel<Protocol>>(
        detail::LinkPtr(new detail::Link{.actor = std::move(actor)}));
}

/// The position of a session at the time of `resume`.
template <class Protocol>
struct Session {
    ActorRef actor;
    Progress progress;

    /// Returns the channel that the last accepted `send` has returned, if `Path` leads to that
    /// `send`. The empty path stands for a session that has not started.
    template <class... Path>
    [[nodiscard]] auto after() const {
        using Next = Channel<decltype(detail::after_path<Protocol>(
            static_cast<detail::Branches<>*>(nullptr), static_cast<Path*>(nullptr)...))>;
        std::string path;
        ((path.append(path.empty() ? "" : "/").append(sdk::message_type<Path>())), ...);
        if (path != progress.last) return std::optional<Next>();
        return std::optional(detail::Access::make<Next>(
            detail::LinkPtr(new detail::Link{.actor = actor, .progress = progress})));
    }
};

/// Requests a session's position, after a failed step or the caller's restart. A step that timed
/// out can still arrive later. Only one of it and its repetition is then accepted.
template <class Protocol>
[[nodiscard]] Result<Session<Protocol>> resume(ActorRef actor,
                                               std::optional<TimeSpan> timeout = {}) {
    Result<Progress> progress = detail::progress_of(actor, timeout);
    if (!progress) return std::unexpected(std::move(progress).error());
    return Session<Protocol>{std::move(actor), *std::move(progress)};
}

}  // namespace dlog::sessions
