#include "access/caller_text.h"

#include <cstddef>
#include <utility>
#include <vector>

#include "base/split.h"

namespace dlog::access {

namespace {

constexpr std::string_view kHost = "host=";
constexpr std::string_view kGroup = "group=";
constexpr std::string_view kClaim = "claim=";
constexpr std::string_view kOwner = "node-owner";

std::string escaped(std::string_view name) {
    std::string text;
    for (const char c : name)
        text += c == ' ' ? "%20" : c == '%' ? "%25" : c == '\n' ? "%0A" : std::string(1, c);
    return text;
}

std::string unescaped(std::string_view text) {
    std::string name;
    while (!text.empty()) {
        const bool is_space = text.starts_with("%20");
        const bool is_newline = text.starts_with("%0A");
        name += is_space ? ' ' : is_newline ? '\n' : text[0];
        text.remove_prefix(is_space || is_newline || text.starts_with("%25") ? 3 : 1);
    }
    return name;
}

}  // namespace

std::string caller_text(const Caller& caller, const Rules& rules) {
    std::string text = escaped(caller.principal.text());
    if (!caller.host.empty()) text.append(" ").append(kHost).append(escaped(caller.host));
    for (const std::string& group : caller.groups) {
        text.append(" ").append(kGroup).append(escaped(group));
    }
    for (const std::string& claim : rules.without_unused_claims(caller).claims) {
        text.append(" ").append(kClaim).append(escaped(claim));
    }
    if (caller.is_owner) text.append(" ").append(kOwner);
    return text;
}

std::optional<Caller> parse_caller(std::string_view text) {
    const std::vector<std::string_view> words = split_at(text, ' ');
    auto principal = words.empty() ? std::nullopt : parse_principal(unescaped(words[0]));
    if (!principal) return std::nullopt;
    Caller caller{.principal = *std::move(principal)};
    for (std::size_t i = 1; i < words.size(); ++i) {
        if (words[i].starts_with(kHost)) {
            caller.host = unescaped(words[i].substr(kHost.size()));
        } else if (words[i].starts_with(kGroup)) {
            caller.groups.push_back(unescaped(words[i].substr(kGroup.size())));
        } else if (words[i].starts_with(kClaim)) {
            caller.claims.push_back(unescaped(words[i].substr(kClaim.size())));
        } else if (words[i] == kOwner) {
            caller.is_owner = true;
        } else {
            return std::nullopt;
        }
    }
    return caller;
}

}  // namespace dlog::access
