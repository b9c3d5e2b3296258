#include "sdk/hosting/message.h"

#include <algorithm>

#include "actors/format.h"
#include "base/ascii.h"
#include "base/json_cursor.h"
#include "base/system_topics.h"
#include "base/text.h"

namespace dlog::hosting {

namespace {

constexpr std::pair<const char*, std::string Envelope::*> kActorHeaders[] = {
    {"actor-request", &Envelope::request},
    {"actor-reply-to", &Envelope::reply_to},
    {"actor-sender", &Envelope::sender},
    {"actor-origin", &Envelope::id}};

bool is_word(std::string_view text, std::string_view punctuation, std::size_t size_max) {
    return !text.empty() && text.size() <= size_max && std::ranges::all_of(text, [&](char c) {
        return is_alphanumeric(c) || punctuation.contains(c);
    });
}

/// Moves the actor headers to their fields. Returns a problem, or an empty string.
std::string take_headers(Envelope& envelope) {
    std::string problem;
    for (auto& [name, value] : std::exchange(envelope.headers, {})) {
        const auto* const known = std::ranges::find_if(
            kActorHeaders, [&](const auto& header) { return name == header.first; });
        if (!is_utf8(name)) {
            problem = "a header's name is not UTF-8";
        } else if (known == std::end(kActorHeaders)) {
            // The broker acts on these headers, so it could reject a dead letter that has one.
            if (!name.starts_with("dlog-")) envelope.headers.emplace_back(name, std::move(value));
        } else if (!value || value->empty() || value->size() > 4096 || !is_utf8(*value) ||
                   (name == actors::kRequestHeader && !is_word(*value, "-", 64))) {
            problem = "the header " + name + " is invalid";
        } else {
            envelope.*known->second = *std::move(value);
        }
    }
    return problem;
}

std::string read_value(Envelope& envelope) {
    if (const auto checked = actors::check_key(envelope.key.value_or("")); !checked)
        return checked.error();
    const Result<Json> message = Json::parse(envelope.value ? *envelope.value : std::string_view());
    if (!message) return message.error().text.c_str();
    // A list of all members could take gigabytes, and the host would die at this offset for ever.
    JsonChildren members(message->text());
    const auto member = message->text().starts_with('{') ? members.next() : std::nullopt;
    if (!member || members.next())
        return "the value must be a JSON object with one member, whose name is the message type";
    std::string type = string_in(member->key);
    if (!type.starts_with('$')) return {};
    if (!member->value.starts_with('{')) return "a system message's body must be an object";
    envelope.system = std::move(type);
    envelope.body = sdk::JsonAccess::trusted(std::string(member->value));
    return {};
}

}  // namespace

std::string bounded(std::string_view text, std::size_t bytes_max) {
    text = text.substr(0, bytes_max + 4);
    std::string valid;
    while (!text.empty()) {
        std::size_t size = 1;
        while (size <= 4 && !is_utf8(text.substr(0, size))) ++size;
        const std::string_view next = size > 4 ? "?" : text[0] == 0 ? " " : text.substr(0, size);
        if (valid.size() + next.size() > bytes_max) break;
        valid += next;
        text.remove_prefix(next.size());
    }
    return valid.empty() ? "no reason" : valid;
}

Members members_of(std::string_view json) {
    Members members;
    static_cast<void>(sdk::JsonReader().children(json, '{', members));
    return members;
}

bool is_topic_name(std::string_view name) {
    return is_word(name, "_.-", 249);
}

bool is_type_name(std::string_view name) {
    using namespace actors;
    return is_word(name, "_.-", 200) && !has_system_prefix(name) && !name.starts_with('.') &&
           !name.contains(".replies.") && !name.ends_with(kStateSuffix) &&
           !name.ends_with(kShardsSuffix) && !name.ends_with(kDeadSuffix) &&
           !name.ends_with(kRepliesSuffix);
}

std::optional<std::string> address_problem(std::string_view type, std::string_view key) {
    if (!is_type_name(type)) {
        return "invalid actor type '" + printable(type.substr(0, 250)) +
               "': use up to 200 letters, digits, '_', '-' and '.', and do not end with _state, "
               "_shards, .dead or .replies";
    }
    if (const auto checked = actors::check_key(key); !checked) return checked.error();
    return std::nullopt;
}

bool is_reply_topic(std::string_view type, std::string_view topic) {
    return is_topic_name(topic) &&
           (std::string(topic) + '.').starts_with(std::string(type) + ".replies.");
}

std::optional<std::pair<std::string, std::string>> split_address(std::string_view address) {
    const std::size_t slash = address.find('/');
    if (slash == std::string_view::npos) return std::nullopt;
    std::pair<std::string, std::string> parts(address.substr(0, slash), address.substr(slash + 1));
    if (address_problem(parts.first, parts.second)) return std::nullopt;
    return parts;
}

Owner Envelope::owner() const {
    return {fault ? "" : *key, offset < 0 ? id : std::to_string(offset)};
}

std::size_t Envelope::size() const {
    std::size_t bytes = id.size() + request.size() + reply_to.size() + sender.size();
    for (const auto& [name, data] : headers) bytes += name.size() + (data ? data->size() : 0) + 8;
    return bytes + (value ? value->size() : 0);
}

Headers Envelope::all_headers() const {
    Headers all = headers;
    for (const auto& [name, field] : kActorHeaders) {
        if (!(this->*field).empty()) all.emplace_back(name, this->*field);
    }
    return all;
}

Envelope open_envelope(std::string_view type, Envelope envelope) {
    std::string problem = take_headers(envelope);
    if (problem.empty()) problem = read_value(envelope);
    if (!problem.empty()) envelope.fault = {"undecodable", problem};
    if (!envelope.reply_to.empty() && !is_reply_topic(type, envelope.reply_to)) {
        const std::string topic = std::string(type) + actors::kRepliesSuffix;
        envelope.fault = {"bad-reply-address",
                          "replies must go to " + topic + " or " + topic + ".*"};
    }
    return envelope;
}

}  // namespace dlog::hosting
