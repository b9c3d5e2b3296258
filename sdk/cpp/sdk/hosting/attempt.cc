/// Runs handlers, and implements <dlog/actor/context.h>.
#include "sdk/hosting/attempt.h"

#include <algorithm>
#include <exception>
#include <set>
#include <utility>

#include "actors/format.h"
#include "base/ascii.h"
#include "base/joined.h"
#include "base/json_cursor.h"
#include "base/text.h"

namespace dlog {

namespace hosting {

namespace {

constexpr std::size_t kStateDepthMax = 32;

/// Returns the row's JSON: the handler's `fields`, and the members of `before` that it does not
/// know.
Outcome store_state(std::string_view before, std::string_view fields, std::int32_t version) {
    std::map<std::string, std::string_view> members;
    for (const std::string_view object : {before, fields}) {
        for (auto& [name, value] : members_of(object)) members[std::move(name)] = value;
    }
    sdk::JsonWriter out{.text = "{"};
    for (const auto& [name, value] : members) {
        // In a JSON column, a null member would be JSON's null, for which IS NULL is false.
        if (value == "null" || name == "actor_version") continue;
        out.member(name);
        out.text += value;
    }
    out.member("actor_version");
    out.integer(version);
    out.text += '}';
    if (out.text.size() > kStateBytesMax) return {"failed", "the state exceeds 1 MiB"};
    if (json_depth(out.text) > kStateDepthMax)
        return {"failed", "the state is nested more than 32 levels deep"};
    return {"ok", "", std::move(out.text)};
}

const sdk::Behavior::Handler* handler_of(const sdk::Behavior& behavior, std::string_view type) {
    const sdk::Behavior::Handler* other = nullptr;
    for (const auto& [name, handler] : behavior.handlers) {
        if (name == type) return &handler;
        if (name.empty()) other = &handler;
    }
    return other;
}

Outcome invoke(const sdk::Behavior& behavior, Attempt& attempt) {
    // A queued message comes from a row, which any writer of the table can change.
    const Json message = Json::parse(attempt.message).value_or(Json());
    const Members parts = members_of(message.text());
    if (parts.size() != 1) return {"undecodable", "the message is not an object with one member"};
    const auto* const handler = handler_of(behavior, parts[0].first);
    if (handler == nullptr) {
        const auto names = joined(behavior.handlers, ", ", [](auto& each) { return each.first; });
        return {"unknown-message",
                attempt.type + " handles [" + names + "], not " + bounded(parts[0].first, 80)};
    }
    Json fields = sdk::JsonAccess::trusted(attempt.state);
    const Json stored = fields["actor_version"];
    const std::int32_t version = stored.as<std::int32_t>().value_or(INT32_MAX);
    if (version < 0 || version > behavior.version) {
        return {"failed", "the state has version " + stored.text() + ", but this host only knows " +
                              std::to_string(behavior.version)};
    }
    for (auto older = std::max(version, 1); older < behavior.version && behavior.upgrade; ++older) {
        fields.erase("actor_version");
        behavior.upgrade(older, fields);
    }
    ActorContext context(attempt);
    sdk::Invocation call{context, parts[0].first, parts[0].second, attempt.restart, fields.text()};
    (*handler)(call);
    using enum sdk::Invocation::Status;
    if (!attempt.failure.empty()) return {"failed", attempt.failure};
    if (call.status == kUndecodable)
        return {"undecodable", "the message does not fit its type: " + call.text};
    if (call.status != kOk) return {call.status == kRejected ? "rejected" : "failed", call.text};
    Outcome outcome = store_state(fields.text(), call.fields, behavior.version);
    if (outcome.code == "ok") outcome.text = std::move(call.text);
    return outcome;
}

std::string behavior_problem(const sdk::Behavior& behavior) {
    const Supervision& policy = behavior.supervision;
    if (policy.attempts < 1 || policy.intensity < 0 || policy.intensity > 1000)
        return "Supervision: attempts must be at least 1, and intensity between 0 and 1000";
    if (std::min({policy.period.ns, policy.backoff.ns, policy.backoff_max.ns}) < 0 ||
        std::min(policy.timeout.ms(), policy.stall.ms()) <= 0) {
        return "Supervision: durations cannot be negative, and timeout and stall must be positive";
    }
    if (behavior.version < 1) return "an actor's kVersion must be at least 1";
    if (behavior.handlers.empty())
        return "the actor has no handlers; declare `using Handles = dlog::Messages<...>`";
    std::set<std::string> seen;
    for (const auto& [name, handler] : behavior.handlers) {
        if (!seen.insert(name).second) return "the actor has two handlers for '" + name + "'";
        if (name.starts_with('$')) return "the message type " + name + " is reserved";
    }
    seen.clear();
    for (const auto& [name, type] : behavior.columns) {
        const std::string lower = lower_ascii(name);
        if (lower.starts_with("actor_") || lower.starts_with('_') || !seen.insert(lower).second)
            return "an actor cannot have the field '" + name + "': it is reserved or a duplicate";
    }
    return behavior.initial.problem;
}

}  // namespace

Result<std::string> initial_state(const sdk::Behavior& behavior) {
    const std::string problem = behavior_problem(behavior);
    if (!problem.empty()) return std::unexpected(sdk::json_error(problem));
    const Outcome stored = store_state("{}", behavior.initial.text, behavior.version);
    if (stored.code != "ok") return std::unexpected(sdk::json_error(stored.text));
    return stored.state;
}

void run_attempt(const sdk::Behavior& behavior, Attempt& attempt) {
    try {
        attempt.outcome = invoke(behavior, attempt);
    } catch (const std::exception& error) {
        attempt.outcome = {"failed", error.what()};
    } catch (...) {
        attempt.outcome = {"failed", "the handler threw something that is not a std::exception"};
    }
}

}  // namespace hosting

void sdk::Invocation::take(JsonWriter& out, std::string& target) {
    if (status != Status::kOk) return;
    if (!out.problem.empty()) return end(Status::kFailed, out.problem);
    target = std::move(out.text);
}

const std::string& ActorContext::type() const {
    return attempt_->type;
}

const std::string& ActorContext::key() const {
    return attempt_->key;
}

std::string ActorContext::address() const {
    return attempt_->type + '/' + attempt_->key;
}

const std::string& ActorContext::message_id() const {
    return attempt_->message_id;
}

const std::string& ActorContext::sender() const {
    return attempt_->sender;
}

std::int64_t ActorContext::attempt() const {
    return attempt_->number;
}

TimePoint ActorContext::now() const {
    return TimePoint(attempt_->started_at);
}

void ActorContext::fail(std::string_view error) {
    if (attempt_->failure.empty()) attempt_->failure = hosting::bounded(error);
}

void ActorContext::send(std::string_view to, std::string_view name, sdk::JsonWriter message) {
    if (const auto problem = hosting::address_problem(to, name)) return fail(*problem);
    if (!message.problem.empty()) return fail("cannot encode the message: " + message.problem);
    attempt_->outputs.push_back({.topic = std::string(to),
                                 .key = std::string(name),
                                 .value = std::move(message.text),
                                 .headers = {{"actor-sender", address()}},
                                 .is_message = true});
}

void ActorContext::emit(const ProducerRecord& record) {
    const auto copy = [](Bytes bytes) {
        return bytes.is_null() ? std::nullopt : hosting::NullableBytes(bytes.text());
    };
    hosting::Output output{std::string(record.topic), -1, copy(record.key), copy(record.value)};
    if (!hosting::is_topic_name(output.topic) || output.topic == type() + actors::kStateSuffix ||
        output.topic == type() + actors::kShardsSuffix) {
        return fail("cannot emit to '" + output.topic +
                    "': the name is invalid, or only the host writes to that topic");
    }
    if (record.partition >= 0 || record.timestamp.is_set())
        return fail("emit chooses a record's partition and timestamp; do not set them");
    for (const Header& header : record.headers) {
        if (!is_utf8(header.key)) return fail("a header's name is not UTF-8");
        output.headers.emplace_back(header.key, copy(header.value));
    }
    attempt_->outputs.push_back(std::move(output));
}

void ActorContext::schedule(std::string_view name, TimePoint time, sdk::JsonWriter message) {
    if (!actors::check_key(name)) return fail("a timer's name must be 1 to 1024 bytes of UTF-8");
    if (!message.problem.empty()) return fail("cannot encode the message: " + message.problem);
    const std::int64_t due = std::clamp<std::int64_t>(time.ms, 0, std::int64_t{1} << 53);
    attempt_->timers[std::string(name)] = hosting::Timer{due, std::move(message.text)};
}

void ActorContext::cancel_timer(std::string_view name) {
    attempt_->timers[std::string(name)].reset();
}

void ActorContext::spawn(std::string_view to, std::string_view name) {
    if (to == type() && name == key()) return fail("an actor cannot supervise itself");
    send(to, name, {.text = R"({"$Spawn":{}})"});
    attempt_->children.push_back(std::string(to) + '/' + std::string(name));
}

void ActorContext::delete_self() {
    attempt_->is_deleted = true;
}

}  // namespace dlog
