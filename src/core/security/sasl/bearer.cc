#include "sasl/bearer.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"
#include "sasl/scram_message.h"

namespace dlog::sasl {

namespace {

constexpr char kSeparator = '\x01';
/// The client sends this to acknowledge that its token was rejected (RFC 7628 §3.2.3).
constexpr std::string_view kAcknowledgement = "\x01";

bool is_value_letter(char c) {
    return (c >= 0x20 && c < 0x7f) || c == '\t' || c == '\r' || c == '\n';
}
/// RFC 6750 §2.1, b64token.
bool is_token_letter(char c) {
    return is_alphanumeric(c) || std::string_view("-._~+/=").contains(c);
}

std::expected<std::string, std::string> token_of(std::string_view authorization) {
    constexpr std::string_view kScheme = "bearer ";
    const bool is_bearer = authorization.size() > kScheme.size() &&
                           equal_ignoring_case(authorization.substr(0, kScheme.size()), kScheme);
    if (!is_bearer) return std::unexpected("it has no bearer token");
    authorization.remove_prefix(
        std::min(authorization.find_first_not_of(' ', kScheme.size()), authorization.size()));
    if (authorization.empty() || !std::ranges::all_of(authorization, is_token_letter)) {
        return std::unexpected("its token has an invalid character");
    }
    return std::string(authorization);
}

}  // namespace

std::expected<BearerMessage, std::string> parse_bearer_message(std::string_view text) {
    BearerMessage message;
    const std::size_t header_end = text.find(kSeparator);
    if (header_end == text.npos) return std::unexpected("it has no separator");
    std::string_view header = text.substr(0, header_end);
    text.remove_prefix(header_end + 1);
    if (header != "n,,") {
        if (!header.starts_with("n,a=") || !header.ends_with(',')) {
            return std::unexpected("its header is malformed");
        }
        header.remove_suffix(1);
        DLOG_TRY_ASSIGN(message.acts_as, unescape_name(header.substr(4)));
    }
    while (!text.starts_with(kSeparator)) {
        const std::size_t end = text.find(kSeparator);
        const std::size_t equals = text.find('=');
        if (end == text.npos || equals == 0 || equals > end) {
            return std::unexpected("a key-value pair is malformed");
        }
        const std::string_view key = text.substr(0, equals);
        const std::string_view value = text.substr(equals + 1, end - equals - 1);
        if (!std::ranges::all_of(key, is_letter) || !std::ranges::all_of(value, is_value_letter)) {
            return std::unexpected("a key-value pair is malformed");
        }
        if (!message.extensions.emplace(key, value).second) {
            return std::unexpected("it has a duplicate key");
        }
        text.remove_prefix(end + 1);
    }
    if (text.size() > 1) return std::unexpected("it has trailing bytes");
    const auto authorization = message.extensions.extract("auth");
    if (authorization.empty()) return std::unexpected("it has no bearer token");
    DLOG_TRY_ASSIGN(message.token, token_of(authorization.mapped()));
    return message;
}

std::expected<Reply, AuthFailure> BearerServer::step(ByteView message) {
    if (!rejection_.empty()) {
        return std::unexpected(AuthFailure{.answer = "The token was rejected: " + rejection_ + ".",
                                           .reason = rejection_});
    }
    auto parsed = message.size() > kMessageBytesMax ? std::unexpected(std::string("it is too long"))
                                                    : parse_bearer_message(as_text(message));
    if (!parsed) {
        const std::string sentence =
            "The OAUTHBEARER message is malformed: " + parsed.error() + ".";
        return std::unexpected(AuthFailure{.answer = sentence, .reason = sentence});
    }
    auto identity = check_token(parsed->token, keys_, rules_, now_);
    if (!identity) {
        // Send the error of RFC 7628 §3.2.2. The exchange fails only after the client acknowledges
        // it.
        const TokenRejection& rejection = identity.error();
        rejection_ = rejection.reason;
        std::string answer = R"({"status":"invalid_token"})";
        if (rejection.kind == TokenRejection::Kind::kInsufficientScope) {
            answer = R"({"status":"insufficient_scope","scope":")";
            for (const std::string& scope : rules_.scopes) {
                if (!answer.ends_with('"')) answer += ' ';
                append_json_text(answer, scope);
            }
            answer += "\"}";
        }
        return Reply{.message = std::move(answer),
                     .needs_newer_keys = rejection.kind == TokenRejection::Kind::kUnknownKey};
    }
    if (!parsed->acts_as.empty() && parsed->acts_as != identity->name) {
        return std::unexpected(AuthFailure{.answer = "Cannot authenticate as another user.",
                                           .reason = "it tried to act as another user",
                                           .claimed_name = identity->name});
    }
    return Reply{.message = {}, .identity = *std::move(identity)};
}

std::string BearerClient::begin() {
    const std::string_view blanks = " \t\r\n";
    const std::size_t first = std::min(token_.find_first_not_of(blanks), token_.size());
    const std::size_t last = token_.find_last_not_of(blanks);
    std::string message = "n,,";
    message += kSeparator;
    message += "auth=Bearer ";
    if (last != token_.npos) message += token_.substr(first, last - first + 1);
    message += kSeparator;
    for (const auto& [name, value] : extensions_) {
        message += name + "=" + value;
        message += kSeparator;
    }
    message += kSeparator;
    return message;
}

std::expected<std::optional<std::string>, std::string> BearerClient::step(ByteView message) {
    if (message.empty()) return std::nullopt;
    return std::string(kAcknowledgement);
}

}  // namespace dlog::sasl
