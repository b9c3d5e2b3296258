/// Turns a struct and its handlers into an actor type that a host can run. Part of <dlog/actor.h>.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "dlog/actor/context.h"
#include "dlog/actor/json.h"
#include "dlog/time.h"

namespace dlog {

/// The children that are restarted when one fails: only that one, all, or those spawned after it.
enum class RestartStrategy : std::uint8_t { kOneForOne, kOneForAll, kRestForOne };

/// How an actor type handles failures.
struct Supervision {
    RestartStrategy strategy = RestartStrategy::kOneForOne;
    /// With more failures of children than this (0 to 1,000) in `period`, the supervisor gives up
    /// and escalates.
    std::int32_t intensity = 10;
    TimeSpan period = TimeSpan::seconds(60);
    /// How often one of this type's messages is tried before it becomes a dead letter.
    std::int32_t attempts = 3;
    /// The delay before the second attempt. It doubles for each further one, up to `backoff_max`.
    TimeSpan backoff = TimeSpan::milliseconds(100);
    TimeSpan backoff_max = TimeSpan::seconds(30);
    /// An attempt fails if its handler runs for longer. The handler is not interrupted.
    TimeSpan timeout = TimeSpan::seconds(30);
    /// Once an actor has only failed for this long, the messages that do not fit its queue become
    /// dead letters instead of delaying the shard's other actors.
    TimeSpan stall = TimeSpan::seconds(10);
};

/// The message types that an actor has handlers for. `ActorMessage` stands for all others.
template <class... Types>
struct Messages {};

namespace sdk {

/// One run of a handler. `fields` is a JSON object, which the handler replaces.
struct Invocation {
    enum class Status : std::uint8_t { kOk, kRejected, kFailed, kUndecodable };

    ActorContext& context;
    std::string_view type;
    std::string_view body;
    std::string_view restart;  ///< the argument of the restart hook; empty without a restart
    std::string fields;
    Status status = Status::kOk;
    std::string text = "null";  ///< the reply as JSON, or the error

    void end(Status why, std::string_view reason) { status = why, text = reason; }
    /// Moves the writer's text to `target`, or fails.
    void take(JsonWriter& out, std::string& target);
};

/// An actor type without its C++ types.
struct Behavior {
    using Handler = std::function<void(Invocation&)>;

    /// The names and SQL types of the fields.
    std::vector<std::pair<std::string, std::string>> columns;
    JsonWriter initial;
    /// The handler with an empty name receives the other message types.
    std::vector<std::pair<std::string, Handler>> handlers;
    std::int32_t version = 1;
    std::function<void(std::int32_t, Json&)> upgrade;
    Supervision supervision;
};

template <class T>
constexpr const char* column_type() {
    if constexpr (JsonOptional<T>) return column_type<typename T::value_type>();
    if (std::same_as<T, bool>) return "BOOLEAN";
    if (std::integral<T>) return "BIGINT";
    if (std::same_as<T, double>) return "DOUBLE";
    if (std::same_as<T, std::string>) return "TEXT";
    return std::same_as<T, TimePoint> || JsonSystemTime<T> ? "TIMESTAMPTZ" : "JSON";
}

/// A null or missing member means null if the field can hold that, and otherwise its default.
template <class State>
bool load_state(Invocation& call, State& state) {
    JsonReader in;
    JsonReader::Children members;
    const bool fits = in.children(call.fields, '{', members) &&
                      visit_fields(state, [&]<class T>(std::string_view name, T& field) {
                          const std::string_view json = JsonReader::find(members, name);
                          if (json == "null" && !JsonOptional<T> && !std::same_as<T, Json>)
                              return true;
                          return read_json(in, json, field) || in.within(name);
                      });
    if (!fits) call.end(Invocation::Status::kFailed, "the state does not fit: " + in.problem);
    return fits;
}

template <class T>
void take_reply(Invocation& call, const T& reply) {
    JsonWriter out;
    write_json(out, reply);
    call.take(out, call.text);
}

template <class T, class Failure>
void take_reply(Invocation& call, const std::expected<T, Failure>& reply) {
    if (reply) {
        if constexpr (!std::is_void_v<T>) take_reply(call, *reply);
    } else if constexpr (std::same_as<Failure, Rejection>) {
        call.end(Invocation::Status::kRejected, reply.error().reason);
    } else {
        call.end(Invocation::Status::kFailed, reply.error().text);
    }
}

template <class State, class Message, class Handler>
void invoke_handler(Invocation& call, const State& initial, const Handler& handler) {
    Message message{};
    if constexpr (std::same_as<Message, ActorMessage>) {
        message = {std::string(call.type), JsonAccess::trusted(std::string(call.body))};
    } else if (JsonReader in; !read_json(in, call.body, message)) {
        return call.end(Invocation::Status::kUndecodable, in.problem);
    }
    State state = initial;
    if (!load_state(call, state)) return;
    if constexpr (requires { &State::on_restart; }) {
        if (!call.restart.empty()) state.on_restart(call.restart, call.context);
    }
    if constexpr (std::is_void_v<decltype(handler(state, message, call.context))>) {
        handler(state, message, call.context);
    } else {
        take_reply(call, handler(state, message, call.context));
    }
    JsonWriter out;
    write_json(out, state);
    call.take(out, call.fields);
}

}  // namespace sdk

/// An actor type. `State` is a plain struct of up to 26 fields (<dlog/actor/json.h> has the types),
/// which are the columns of TYPE_state. All of the following members are optional:
///
///     using Handles = dlog::Messages<Pay, Close>;    // each needs an overload of `on`
///     R on(const Pay& pay);                          // or: on(const Pay&, dlog::ActorContext&)
///     static constexpr dlog::Supervision kSupervision{.attempts = 5};
///     void on_restart(std::string_view error, dlog::ActorContext&);  // before the next message
///     static constexpr int kVersion = 2;
///     static void upgrade(int version, dlog::Json& fields);  // from `version` to `version + 1`
///
/// `R` is void, the reply, an `ActorReply`, or a `Result`, whose error fails the attempt as an
/// exception does. A handler runs on a copy of the state, and can run more than once for a message,
/// but only one run commits. Handlers of different actors run concurrently.
template <class State>
class ActorDefinition {
  public:
    /// `initial` is the state of an actor that has no row.
    explicit ActorDefinition(State initial = {}) : initial_(std::move(initial)) {
        sdk::visit_fields(initial_, [&]<class T>(std::string_view name, T&) {
            return behavior_.columns.emplace_back(name, sdk::column_type<T>()), true;
        });
        sdk::write_json(behavior_.initial, initial_);
        if constexpr (requires { State::kSupervision; }) supervise(State::kSupervision);
        if constexpr (requires { State::kVersion; }) behavior_.version = State::kVersion;
        if constexpr (requires { &State::upgrade; }) behavior_.upgrade = &State::upgrade;
        if constexpr (requires { typename State::Handles; }) add(typename State::Handles());
    }

    /// Adds a handler that is not a member of `State`, such as a lambda with captures:
    /// `R handler(State&, const Message&, ActorContext&)`. It is copied. A handler that has timed
    /// out can outlive its host, so it should own what it captures.
    template <class Message, class Handler>
    ActorDefinition& on(Handler handler) {
        behavior_.handlers.emplace_back(
            std::same_as<Message, ActorMessage> ? "" : sdk::message_type<Message>(),
            [initial = initial_, handler = std::move(handler)](sdk::Invocation& call) {
                sdk::invoke_handler<State, Message>(call, initial, handler);
            });
        return *this;
    }
    ActorDefinition& supervise(const Supervision& supervision) {
        behavior_.supervision = supervision;
        return *this;
    }
    [[nodiscard]] const sdk::Behavior& behavior() const { return behavior_; }

  private:
    template <class... Types>
    void add(Messages<Types...> /*types*/) {
        (on<Types>([](State& state, const Types& message, ActorContext& context) {
             if constexpr (requires { state.on(message, context); }) {
                 return state.on(message, context);
             } else {
                 return state.on(message);
             }
         }),
         ...);
    }

    State initial_;
    sdk::Behavior behavior_;
};

}  // namespace dlog
