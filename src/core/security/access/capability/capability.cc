#include "access/capability/capability.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "base/reserved_name.h"
#include "base/result.h"
#include "base/split.h"
#include "base/system_topics.h"
#include "base/text.h"
#include "base/time_text.h"

namespace dlog::capability {

namespace {

using access::Operation;
using access::ResourceType;

constexpr std::string_view kGroupPrefix = "group:";

/// The type of a message is the name of its object's only member (docs/formats/actors.md). JSON has
/// two spellings of the `$` that starts a system message.
bool is_user_message(std::string_view value) {
    for (const char expected : {'{', '"'}) {
        const std::size_t at = value.find_first_not_of(" \t\r\n");
        if (at == value.npos || value[at] != expected) return false;
        value.remove_prefix(at + 1);
    }
    return !value.starts_with('$') && !value.starts_with("\\u0024");
}

std::optional<std::string_view> find_forgery(const record::Record& record, std::string_view mailbox,
                                             std::string_view replies) {
    if (!is_user_message(as_text(*record.value)))
        return "An actor capability permits only JSON messages, and no system messages.";
    bool is_request = false;
    bool has_address = false;
    for (record::RecordHeaders headers = record.headers; headers.count() > 0;) {
        const record::RecordHeader header = headers.next();
        const std::string_view name = as_text(header.key);
        if (name == "actor-request") {
            is_request = true;
        } else if (name == "actor-reply-to") {
            has_address = true;
            if (replies.empty() || as_text(header.value.value_or(ByteView())) != replies)
                return "The actor capability does not permit this reply topic.";
        } else if (name.starts_with("actor-")) {
            return "An actor capability does not permit actor-sender or other headers of hosts.";
        }
    }
    const bool has_default = !replies.empty() && replies.substr(mailbox.size()) == ".replies";
    if (is_request && !has_address && !has_default)
        return "The actor capability does not permit the default reply topic.";
    return std::nullopt;
}

}  // namespace

std::string escape_value(std::string_view value) {
    return percent_encoded(value, "*/@");
}

std::optional<Capability::Pattern> Capability::parse_pattern(std::string_view value) {
    if (value.empty()) return std::nullopt;
    Pattern pattern{.text = {}, .is_prefix = value.ends_with('*')};
    if (pattern.is_prefix) value.remove_suffix(1);
    for (std::size_t at = 0; at < value.size(); ++at) {
        if (value[at] != '%') {
            pattern.text += value[at];
            continue;
        }
        const auto byte = parse_as<std::uint8_t>(value.substr(at + 1, 2), 16);
        at += 2;
        if (!byte || at >= value.size()) return std::nullopt;
        pattern.text += static_cast<char>(*byte);
    }
    return pattern;
}

bool Capability::matches(const Patterns& patterns, std::string_view name) {
    return std::ranges::any_of(patterns, [&](const Pattern& pattern) {
        return pattern.is_prefix ? name.starts_with(pattern.text) : name == pattern.text;
    });
}

bool Capability::add_resources(const Values& values) {
    Resources& resources = resources_.emplace_back();
    for (const std::string_view value : values) {
        const bool is_group = value.starts_with(kGroupPrefix);
        auto pattern = parse_pattern(value.substr(is_group ? kGroupPrefix.size() : 0));
        if (!pattern) return false;
        (is_group ? resources.groups : resources.topics).push_back(*std::move(pattern));
    }
    return true;
}

bool Capability::add_operations(const Values& values) {
    may_read_ = may_read_ && std::ranges::count(values, "read") > 0;
    may_write_ = may_write_ && std::ranges::count(values, "write") > 0;
    return std::ranges::all_of(values, [](std::string_view value) {
        return value == "read" || value == "write" || value == "describe";
    });
}

bool Capability::add_keys(const Values& values) {
    Patterns& keys = keys_.emplace_back();
    for (const std::string_view value : values) {
        auto pattern = parse_pattern(value);
        if (!pattern) return false;
        keys.push_back(*std::move(pattern));
    }
    return true;
}

bool Capability::add_actor(const Values& values) {
    const std::size_t slash = values[0].find('/');
    if (slash == 0 || slash == std::string_view::npos || values.size() > 2) return false;
    Actor actor{.mailbox = std::string(values[0].substr(0, slash)),
                .replies = std::string(values.size() == 2 ? values[1] : "")};
    const std::string stem = actor.mailbox + ".replies";
    if (values.size() == 2 && actor.replies != stem && !actor.replies.starts_with(stem + '.'))
        return false;
    if (actor.mailbox.contains('*') || actor.replies.contains('*')) return false;
    actors_.push_back(std::move(actor));
    return add_keys({values[0].substr(slash + 1)});
}

bool Capability::add(std::string_view name, std::string_view relation, const Values& values) {
    if (name == "time" && relation == "<" && values.size() == 1) {
        const auto ms = parse_rfc3339(values[0]);
        if (ms) expires_.ms = std::min(expires_.ms, *ms);
        return ms.has_value();
    }
    if (relation != "=") return false;
    if (name == "topic") return add_resources(values);
    if (name == "operation") return add_operations(values);
    if (name == "actor") return add_actor(values);
    if (name != "key") return false;
    may_read_ = false;
    return add_keys(values);
}

std::expected<Capability, std::string> Capability::of(const Macaroon& macaroon,
                                                      std::string_view root_key) {
    Capability capability;
    capability.token_id_ = macaroon.identifier;
    // The other caveats are left out, so that a producer keeps its id when its token is replaced.
    Macaroon producer = Macaroon::mint("producer ids", root_key);
    std::size_t count = 0;
    for (const std::string& caveat : macaroon.caveats) {
        const Values words = split_at(caveat, ' ');
        if (words.size() < 3 ||
            !capability.add(words[0], words[1], Values(words.begin() + 2, words.end()))) {
            return unexpected("the caveat \"" + printable(caveat.substr(0, 100)) +
                              "\" is unknown or malformed");
        }
        count += words.size() - 2;
        if (count > kValuesMax)
            return unexpected("its caveats have more than " + std::to_string(kValuesMax) +
                              " values");
        if (words[0] == "key" || words[0] == "actor") producer.add_caveat(caveat);
    }
    capability.producer_secret_ = std::move(producer.signature);
    return capability;
}

bool Capability::permits(Operation operation, ResourceType type, std::string_view name) const {
    const bool is_read = operation == Operation::kRead;
    const bool is_write = operation == Operation::kWrite;
    if (!(is_read && may_read_) && !(is_write && may_write_) && operation != Operation::kDescribe)
        return false;
    if (type == ResourceType::kGroup) {
        const auto has_group = [&](const Resources& one) { return matches(one.groups, name); };
        return !limits_records() && std::ranges::all_of(resources_, has_group);
    }
    // The metadata log holds the secret from which all root keys derive.
    if (type != ResourceType::kTopic || has_system_prefix(name) ||
        name.starts_with(kReservedNamePrefix))
        return false;
    const auto has_topic = [&](const Resources& one) { return matches(one.topics, name); };
    const auto is_for_actor = [&](const Actor& actor) {
        return name == actor.mailbox ? !is_read : !is_write && name == actor.replies;
    };
    return std::ranges::all_of(resources_, has_topic) && std::ranges::all_of(actors_, is_for_actor);
}

std::optional<std::string_view> Capability::find_violation(const record::Record& record) const {
    if (!limits_records()) return std::nullopt;
    const auto has_key = [&](const Patterns& keys) { return matches(keys, as_text(*record.key)); };
    if (!record.key || !std::ranges::all_of(keys_, has_key))
        return "The capability does not permit the key of a record in this batch.";
    if (!record.value) return "A capability that is limited to keys does not permit tombstones.";
    for (record::RecordHeaders headers = record.headers; headers.count() > 0;) {
        // A failed condition would reveal whether and where the key exists.
        if (as_text(headers.next().key).starts_with("dlog-"))
            return "A capability that is limited to keys does not permit dlog- headers.";
    }
    for (const Actor& actor : actors_) {
        if (const auto forgery = find_forgery(record, actor.mailbox, actor.replies)) return forgery;
    }
    return std::nullopt;
}

ProducerId Capability::producer_id(ProducerId claimed) const {
    const digest::Bytes hash = digest::hmac(digest::Hash::kSha256, producer_secret_,
                                            as_bytes(std::to_string(claimed.value)));
    return ProducerId(static_cast<std::int64_t>(load_big_endian<std::uint64_t>(hash.data()) >> 2U));
}

}  // namespace dlog::capability
