/// The shard's system messages, which implement the supervision trees of Erlang/OTP.
#include <algorithm>

#include "base/json.h"
#include "sdk/hosting/shard.h"

namespace dlog::hosting {

namespace {

/// A restart that has been forwarded this often is circling.
constexpr std::int64_t kHopsMax = 999;

std::string text_in(const Json& body, std::string_view name, std::string_view otherwise) {
    const Result<std::string> text = body[name].as<std::string>();
    return text ? bounded(*text) : std::string(otherwise);
}

std::string error_body(const std::string& error) {
    return json_object({{"error", json_string(error)}});
}

}  // namespace

void Shard::signal(const Cell& cell, const Envelope& cause,
                   const std::vector<std::string>& addresses, std::string_view type,
                   const std::string& body) {
    for (const std::string& address : addresses) {
        const auto [topic, key] = split_address(address).value();
        send(cause, {.topic = topic,
                     .key = key,
                     .value = json_object({{type, body}}),
                     .headers = {{"actor-sender", address_of(cell)}},
                     .is_message = true});
    }
}

void Shard::restart(Cell& cell, const std::string& error) {
    cell.restart = error;
    ++cell.restarts;
    ++progress_.restarts;
}

void Shard::restart_failed(Cell& cell, const Envelope& cause, const std::string& error) {
    restart(cell, error);
    if (!cell.supervisor.empty())
        signal(cell, cause, {cell.supervisor}, "$Failed", error_body(error));
}

void Shard::supervise(Now now, Cell& cell, const Envelope& envelope) {
    const std::string& type = envelope.system;
    const std::string& sender = envelope.sender;
    const std::string error = text_in(envelope.body, "error", type);
    const bool is_from_above = sender.empty() || sender == cell.supervisor;
    if (type == "$Spawn") {
        if (!split_address(sender))
            return dead_letter(envelope, {"undecodable", "$Spawn needs a sender's address"}, 0);
        if (cell.supervisor.empty()) cell.supervisor = sender;
    } else if (type == "$Exited") {
        std::erase(cell.children, sender);
    } else if (type == "$Failed") {
        if (std::ranges::count(cell.children, sender) > 0 && !cell.stopped)
            child_failed(now, cell, envelope, error);
    } else if (type == "$Stop") {
        if (is_from_above && !std::exchange(cell.stopped, true))
            signal(cell, envelope, cell.children, "$Stop", error_body(error));
    } else if (type == "$Restart") {
        // Actors can spawn each other, so a restart would otherwise circle forever.
        const Json given = envelope.body["hops"];
        const std::int64_t hops = given.is_null() ? 0 : given.as<std::int64_t>().value_or(-1);
        if (hops < 0 || hops > kHopsMax) {
            const Fault fault{"undecodable", "hops must be 0 to 999; supervisors may form a cycle"};
            return dead_letter(envelope, fault, 0);
        }
        const std::string origin = text_in(envelope.body, "origin", "");
        if (is_from_above && origin != bounded(address_of(cell))) {
            cell.stopped = false;
            cell.failures.clear();
            restart(cell, error);
            signal(cell, envelope, cell.children, "$Restart",
                   json_object({{"error", json_string(error)},
                                {"origin", json_string(origin.empty() ? address_of(cell) : origin)},
                                {"hops", std::to_string(hops + 1)}}));
        }
    } else {
        const Fault fault{"unknown-message", bounded(type, 80) + " is not a system message"};
        return dead_letter(envelope, fault, 0);
    }
    reply(envelope, R"({"ok":null})");
}

void Shard::child_failed(Now now, Cell& cell, const Envelope& cause, const std::string& error) {
    const std::string& child = cause.sender;
    std::erase_if(cell.failures, [&](auto time) { return time <= now - policy_.period.ms(); });
    cell.failures.push_back(now);
    if (std::ssize(cell.failures) > policy_.intensity) {
        const std::string text =
            bounded("more than " + std::to_string(policy_.intensity) + " failures in " +
                    std::to_string(policy_.period.ms()) + " ms, last of " + child + ": " + error);
        cell.stopped = true;
        signal(cell, cause, cell.children, "$Stop", error_body(text));
        if (cell.supervisor.empty()) return;
        return signal(cell, cause, {cell.supervisor}, "$Failed",
                      json_object({{"error", json_string(text)}, {"escalated", "true"}}));
    }
    const auto failed = std::ranges::find(cell.children, child);
    std::vector<std::string> affected(
        policy_.strategy == RestartStrategy::kOneForAll ? cell.children.begin() : failed,
        policy_.strategy == RestartStrategy::kOneForOne ? failed + 1 : cell.children.end());
    // A child that has failed has restarted itself, but one that escalates has stopped.
    if (cause.body["escalated"].text() != "true") std::erase(affected, child);
    signal(cell, cause, affected, "$Restart",
           json_object({{"error", json_string(error)}, {"origin", json_string(address_of(cell))}}));
}

}  // namespace dlog::hosting
