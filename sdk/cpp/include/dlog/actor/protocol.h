/// Protocols as types (Honda, "Types for Dyadic Interaction", 1993). Part of <dlog/session.h>.
#pragma once

#include <cstddef>
#include <string_view>
#include <type_traits>

#include "dlog/actor/context.h"

namespace dlog::sessions {

/// Sends a message, and continues with the protocol `Next`.
template <class Message, class Next>
struct Send {};
/// Receives a message, and continues with the protocol `Next`.
template <class Message, class Next>
struct Receive {};
/// This side chooses one of several `Send` steps, whose message types must differ.
template <class... Sends>
struct Choose {};
/// The other side chooses one of several `Receive` steps, whose message types must differ.
template <class... Receives>
struct Offer {};
/// Marks the step to which an `Again` in `Body` returns.
template <class Body>
struct Loop {};
/// Returns to the innermost `Loop`, or to the one that is `levels` further out.
template <int levels = 0>
struct Again {};
struct End {};

namespace detail {

/// The text of a compile error. A longer one is truncated.
struct Words {
    char text[200] = {};

    [[nodiscard]] constexpr Words operator+(std::string_view more) const {
        Words sum = *this;
        std::size_t end = std::string_view(text).size();
        for (const char each : more.substr(0, sizeof(text) - 1 - end)) sum.text[end++] = each;
        return sum;
    }
};

#ifdef __clang__
/// Clang prints an array as a string only if it is full and short, so the text is wrapped.
struct Lines {
    char text[6][36] = {};

    constexpr Lines(const Words& words) {  // NOLINT(google-explicit-constructor): made to convert
        std::string_view rest = words.text;
        for (int line = 0; line < 6 && !rest.empty(); ++line) {
            const std::string_view head = rest.substr(0, 35);
            const std::string_view whole = head == rest ? head : head.substr(0, head.rfind(' '));
            for (std::size_t i = 0; i < 35; ++i) text[line][i] = i < whole.size() ? whole[i] : ' ';
            rest.remove_prefix(whole.size() + rest.substr(whole.size()).starts_with(' '));
        }
    }
};
#else
using Lines = Words;
#endif

/// This type is incomplete, so the error for a variable of it quotes the text. A static_assert
/// cannot compute its message before C++26.
template <Lines text>
struct Mistake;

template <class P>
struct DualOf {
    using Type = P;
};
template <class P>
using Dual = typename DualOf<P>::Type;
template <class M, class N>
struct DualOf<Send<M, N>> {
    using Type = Receive<M, Dual<N>>;
};
template <class M, class N>
struct DualOf<Receive<M, N>> {
    using Type = Send<M, Dual<N>>;
};
template <class... Ps>
struct DualOf<Choose<Ps...>> {
    using Type = Offer<Dual<Ps>...>;
};
template <class... Ps>
struct DualOf<Offer<Ps...>> {
    using Type = Choose<Dual<Ps>...>;
};
template <class Body>
struct DualOf<Loop<Body>> {
    using Type = Loop<Dual<Body>>;
};

/// Replaces each `Again` that returns to the loop `Whole`, which is `depth` loops further out.
template <class P, int depth, class Whole>
struct Unfold {
    using Type = std::conditional_t<std::is_same_v<P, Again<depth>>, Whole, P>;
};
template <template <class...> class Step, class... Parts, int depth, class Whole>
struct Unfold<Step<Parts...>, depth, Whole> {
    using Type = Step<typename Unfold<Parts, depth, Whole>::Type...>;
};
template <class M, class N, int depth, class Whole>
struct Unfold<Send<M, N>, depth, Whole> {
    using Type = Send<M, typename Unfold<N, depth, Whole>::Type>;
};
template <class M, class N, int depth, class Whole>
struct Unfold<Receive<M, N>, depth, Whole> {
    using Type = Receive<M, typename Unfold<N, depth, Whole>::Type>;
};
template <class Body, int depth, class Whole>
struct Unfold<Loop<Body>, depth, Whole> {
    using Type = Loop<typename Unfold<Body, depth + 1, Whole>::Type>;
};

template <class M, class N>
struct Branch {};
template <class... Each>
struct Branches : Each... {};
template <class M, class N>
N next_of(Branch<M, N>);

enum class Action : unsigned char { kSend, kReceive, kEnd };

template <class... Ms>
constexpr bool are_distinct() {
    [[maybe_unused]] const auto count = []([[maybe_unused]] std::string_view name) {
        return (0 + ... + (name == sdk::message_type<Ms>() ? 1 : 0));
    };
    return ((count(sdk::message_type<Ms>()) == 1) && ...);
}

template <Action action, class Alternatives>
struct StepWith;
template <Action action, class... Ms, class... Ns>
struct StepWith<action, Branches<Branch<Ms, Ns>...>> {
    static_assert(are_distinct<Ms...>(), "dlog: the messages of a choice need different names");
    using Alternatives = Branches<Branch<Ms, Ns>...>;
    static constexpr bool kSends = action == Action::kSend;
    static constexpr bool kReceives = action == Action::kReceive;
    static constexpr std::size_t kCount = sizeof...(Ms);
    template <class M>
    static constexpr bool kHas = (std::is_same_v<M, Ms> || ...);

    /// Returns the start of an error, such as "dlog: expected to send Pay or Cancel".
    static constexpr Words expected() {
        Words words = Words() + "dlog: step out of order: expected ";
        if (kCount == 0) return words + "the end of the session";
        std::string_view separator = kSends ? "to send " : "to receive ";
        ((words = words + separator + sdk::message_type<Ms>(), separator = " or "), ...);
        return words;
    }
};

/// The first step of a protocol. `Send` and `Receive` are choices with one alternative.
template <class P>
struct StepOf {
    static_assert(sizeof(P) == 0,
                  "dlog: a protocol consists of Send, Receive, a Choose of Sends, an Offer of "
                  "Receives, Loop, an Again within its Loop, and End");
};
template <>
struct StepOf<End> : StepWith<Action::kEnd, Branches<>> {};
template <class... Ms, class... Ns>
    requires(sizeof...(Ms) > 0)
struct StepOf<Choose<Send<Ms, Ns>...>> : StepWith<Action::kSend, Branches<Branch<Ms, Ns>...>> {};
template <class... Ms, class... Ns>
    requires(sizeof...(Ms) > 0)
struct StepOf<Offer<Receive<Ms, Ns>...>> : StepWith<Action::kReceive, Branches<Branch<Ms, Ns>...>> {
};
template <class M, class N>
struct StepOf<Send<M, N>> : StepOf<Choose<Send<M, N>>> {};
template <class M, class N>
struct StepOf<Receive<M, N>> : StepOf<Offer<Receive<M, N>>> {};
template <class Body>
struct StepOf<Loop<Body>> : StepOf<typename Unfold<Body, 0, Loop<Body>>::Type> {};

/// The rest of the protocol after the message `M`.
template <class P, class M>
using Next = decltype(next_of<M>(typename StepOf<P>::Alternatives()));

/// Returns the rest of the protocol after sending `M`, or does not compile.
template <class P, class M>
auto after_sending() {
    if constexpr (StepOf<P>::kSends && StepOf<P>::template kHas<M>) {
        return Next<P, M>();
    } else {
        Mistake<StepOf<P>::expected() + ", not to send " + sdk::message_type<M>()> mistake;
        return P();
    }
}

/// Returns the rest of the protocol after a path of messages, which ends with a `Send` and does not
/// pass a step twice. `Seen` are the steps that it has passed.
template <class P, class... Seen, class M, class... Ms>
auto after_path(Branches<Seen...>* /*seen*/, M* /*message*/, Ms*... rest) {
    if constexpr ((std::is_same_v<P, Seen> || ...)) {
        Mistake<Words() + "dlog: omit the completed rounds of the loop before " +
                sdk::message_type<M>()>
            mistake;
        return P();
    } else if constexpr (sizeof...(Ms) == 0 || !StepOf<P>::template kHas<M>) {
        return after_sending<P, M>();
    } else {
        return after_path<Next<P, M>>(static_cast<Branches<Seen..., P>*>(nullptr), rest...);
    }
}
template <class P>
P after_path(Branches<>* /*seen*/);

}  // namespace detail

/// The protocol as the other side sees it: it receives what this side sends, and offers what this
/// side chooses.
template <class Protocol>
using Dual = detail::Dual<Protocol>;

}  // namespace dlog::sessions
