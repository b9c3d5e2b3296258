#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "dlog/session.h"
#include "sdk/convert.h"

namespace dlog::sessions::detail {

namespace {

using Status = sdk::Invocation::Status;

constexpr std::string_view kTurnMember = "$turn";

/// A position in a protocol. Returning to a step that it has passed ends a round of a loop, which
/// leaves the path, so the length of a path is bounded.
class Cursor {
  public:
    explicit Cursor(const Node& first) : trail_{{&first, ""}} {}

    [[nodiscard]] const std::string& path() const { return trail_.back().second; }
    [[nodiscard]] std::string path_with(std::string_view message) const {
        return path() + (path().empty() ? "" : "/") + std::string(message);
    }
    [[nodiscard]] const std::vector<Node::Edge>& edges() const {
        return trail_.back().first->edges;
    }
    [[nodiscard]] bool is_actors_turn() const { return !edges().empty() && !edges()[0].handle; }

    /// Returns null, and stays, if the step does not allow the message.
    const Node::Edge* advance(std::string_view message) {
        const auto edge = std::ranges::find(edges(), message, &Node::Edge::message);
        if (edge == edges().end()) return nullptr;
        const Node* const next = &edge->next();
        const auto seen = std::ranges::find(trail_, next, &Passed::first);
        if (seen == trail_.end()) {
            trail_.emplace_back(next, path_with(message));
        } else {
            trail_.erase(seen + 1, trail_.end());
        }
        return &*edge;
    }

    bool follow(std::string_view path) {
        while (!path.empty()) {
            const std::string_view message = path.substr(0, path.find('/'));
            if (advance(message) == nullptr) return false;
            path.remove_prefix(std::min(path.size(), message.size() + 1));
        }
        return true;
    }

  private:
    using Passed = std::pair<const Node*, std::string>;
    std::vector<Passed> trail_;
};

/// Fails the attempt if the row's session is invalid.
std::optional<Progress> stored_progress(sdk::Invocation& call) {
    const Json stored = sdk::JsonAccess::trusted(call.fields)["session"];
    Result<Progress> progress = stored.is_null() ? Progress() : stored.as<Progress>();
    if (progress && progress->turn >= 0 && progress->turn < INT64_MAX) return *std::move(progress);
    call.end(Status::kFailed, "the column session does not hold the position of a session");
    return std::nullopt;
}

std::string out_of_order(const Cursor& cursor, const sdk::Invocation& call) {
    std::string expected;
    for (const Node::Edge& edge : cursor.edges()) {
        expected.append(expected.empty() ? "expects " : " or ").append(edge.message);
    }
    return "out of order: the session of " + call.context.address() + " " +
           (expected.empty() ? "has ended" : expected) + ", and cannot accept " +
           std::string(call.type);
}

/// Stores the step after the handler's replies, and makes it the reply.
void finish_step(Cursor& cursor, Progress progress, sdk::Invocation& call) {
    Result<Replies> replies = sdk::JsonAccess::trusted(call.text).as<Replies>();
    if (!replies) return call.end(Status::kFailed, replies.error().text);
    if (!replies->problem.empty()) return call.end(Status::kFailed, replies->problem);
    const auto is_allowed = [&](const ActorMessage& reply) {
        return cursor.is_actors_turn() && cursor.advance(reply.type) != nullptr;
    };
    if (!std::ranges::all_of(replies->messages, is_allowed) || cursor.is_actors_turn()) {
        return call.end(Status::kFailed, "the handler returned the responder of another step");
    }
    const std::optional<Progress> changed = stored_progress(call);
    if (!changed) return;
    progress.aborted = changed->aborted;
    progress.step = cursor.path();
    progress.replies = std::move(replies->messages);
    ++progress.turn;
    const Result<Json> stored = Json::from(progress);
    if (!stored) return call.end(Status::kFailed, stored.error().text);
    Json fields = sdk::JsonAccess::trusted(std::move(call.fields));
    fields.set("session", *stored);
    call.fields = fields.text();
    call.text = stored->text();
}

void take_step(const Node& first, sdk::Invocation& call) {
    std::optional<Progress> progress = stored_progress(call);
    if (!progress) return;
    if (progress->aborted) return call.end(Status::kRejected, "aborted: " + *progress->aborted);
    Cursor cursor(first);
    if (!cursor.follow(progress->step) || cursor.is_actors_turn()) {
        // A failure leaves a dead letter, which a host with the right protocol can replay.
        return call.end(Status::kFailed,
                        "this host's protocol does not have the stored step " + progress->step);
    }
    progress->last = cursor.path_with(call.type);
    const Node::Edge* const edge = cursor.advance(call.type);
    if (edge == nullptr) return call.end(Status::kRejected, out_of_order(cursor, call));
    const Json turn = sdk::JsonAccess::trusted(std::string(call.body))[kTurnMember];
    if (!turn.is_null() && turn.text() != std::to_string(progress->turn)) {
        return call.end(Status::kRejected, "out of order: the session of " +
                                               call.context.address() + " is at turn " +
                                               std::to_string(progress->turn) +
                                               ", and the message is for another; resume it");
    }
    edge->handle(call);
    if (call.status == Status::kOk) finish_step(cursor, *std::move(progress), call);
}

void find_requests(const Node& node, std::set<const Node*>& seen, std::set<std::string>& types) {
    if (!seen.insert(&node).second) return;
    for (const Node::Edge& edge : node.edges) {
        if (edge.handle != nullptr) types.emplace(edge.message);
        find_requests(edge.next(), seen, types);
    }
}

Error consumed() {
    return sdk::error_of(ErrorKind::kBadRequest,
                         "this channel has been consumed: use the one that its step returned, or "
                         "resume the session");
}

}  // namespace

Error mismatch(std::string_view detail) {
    return sdk::error_of(ErrorKind::kBadResponse,
                         "the actor does not follow this protocol: " + std::string(detail));
}

Result<void> send(Link* link, std::string_view type, Result<Json> body,
                  std::optional<TimeSpan> timeout) {
    if (link == nullptr) return unexpected(consumed());
    if (link->received < link->progress.replies.size()) {
        return unexpected(mismatch("it also sent " + link->progress.replies[link->received].type));
    }
    if (!body) return unexpected(std::move(body).error());
    body->set(kTurnMember, sdk::JsonAccess::trusted(std::to_string(link->progress.turn)));
    const ActorMessage message{std::string(type), *std::move(body)};
    DLOG_TRY_ASSIGN(link->progress, link->actor.ask<Progress>(message, timeout));
    link->received = 0;
    return {};
}

Result<const ActorMessage*> receive(Link* link) {
    if (link == nullptr) return unexpected(consumed());
    if (link->received == link->progress.replies.size()) {
        return unexpected(mismatch("it sent nothing more after " + link->progress.last));
    }
    return &link->progress.replies[link->received++];
}

Result<Progress> progress_of(const ActorRef& actor, std::optional<TimeSpan> timeout) {
    return actor.ask<Progress>(SessionStatus(), timeout);
}

void Replies::add(std::string_view type, Result<Json> body) {
    if (body) {
        messages.push_back({std::string(type), *std::move(body)});
    } else if (problem.empty()) {
        problem = "invalid reply " + std::string(type) + ": " + body.error().text.c_str();
    }
}

Replies Replies::take() {
    return std::exchange(*this, {.problem = "the handler used a responder that it had consumed"});
}

Result<ActorHost> host(Client& client, std::string_view type, sdk::Behavior behavior,
                       const Node& first, const HostOptions& options) {
    std::set<const Node*> seen;
    std::set<std::string> requests;
    find_requests(first, seen, requests);
    for (const auto& [name, handler] : behavior.handlers) {
        if (!requests.contains(name)) continue;
        return unexpected(sdk::error_of(ErrorKind::kBadRequest,
                                        "remove " + name + " from Handles: it is in the protocol"));
    }
    for (const std::string& name : requests) {
        if (name.contains('/')) {
            return unexpected(sdk::error_of(ErrorKind::kBadRequest,
                                            "the message type " + name + " contains a slash"));
        }
        behavior.handlers.emplace_back(name,
                                       [&first](sdk::Invocation& call) { take_step(first, call); });
    }
    return ActorHost::start(client, type, std::move(behavior), options);
}

}  // namespace dlog::sessions::detail
