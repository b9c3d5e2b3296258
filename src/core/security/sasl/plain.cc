#include "sasl/plain.h"

#include <utility>

#include "base/text.h"

namespace dlog::sasl {

namespace {

AuthFailure malformed(std::string_view what) {
    std::string sentence = "The PLAIN message is malformed: " + std::string(what) + ".";
    return {.answer = sentence, .reason = sentence};
}

}  // namespace

std::expected<PlainMessage, AuthFailure> parse_plain_message(ByteView message) {
    const std::string_view text = as_text(message);
    if (text.size() > kMessageBytesMax) return std::unexpected(malformed("it is too long"));
    const std::size_t first = text.find('\0');
    const std::size_t second = first == text.npos ? text.npos : text.find('\0', first + 1);
    if (second == text.npos || text.find('\0', second + 1) != text.npos) {
        return std::unexpected(malformed("it does not have three parts"));
    }
    const PlainMessage parts{.acts_as = text.substr(0, first),
                             .name = text.substr(first + 1, second - first - 1),
                             .password = text.substr(second + 1)};
    if (parts.name.empty()) return std::unexpected(malformed("it has no user name"));
    if (parts.password.empty()) return std::unexpected(malformed("it has no password"));
    if (!is_utf8(parts.name)) return std::unexpected(malformed("the user name is not UTF-8"));
    return parts;
}

std::optional<AuthFailure> reject_other_user(const PlainMessage& message) {
    if (message.acts_as.empty() || message.acts_as == message.name) return std::nullopt;
    return AuthFailure{.answer = "Cannot authenticate as another user.",
                       .reason = "it tried to act as another user",
                       .claimed_name = std::string(message.name)};
}

AuthFailure reject_password(std::string_view name, std::string reason) {
    return {.answer = "The user name or the password is wrong.",
            .reason = std::move(reason),
            .claimed_name = std::string(name)};
}

std::expected<Reply, AuthFailure> PlainServer::step(ByteView message) {
    const auto parts = parse_plain_message(message);
    if (!parts) return std::unexpected(parts.error());
    // Always check both mechanisms, so that timing does not reveal which credentials exist.
    bool is_good = false;
    for (const ScramMechanism mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
        const ScramCredential credential = find_or_mock(users_, mechanism, parts->name);
        is_good |= is_password(mechanism, credential, as_bytes(parts->password));
    }
    if (!is_good) {
        return std::unexpected(
            reject_password(parts->name, "the user name or the password is wrong"));
    }
    if (auto rejection = reject_other_user(*parts)) return std::unexpected(*std::move(rejection));
    return Reply{.message = {}, .identity = Identity{.name = std::string(parts->name)}};
}

std::string PlainClient::begin() {
    std::string message(1, '\0');
    message += name_;
    message += '\0';
    message += password_;
    return message;
}

std::expected<std::optional<std::string>, std::string> PlainClient::step(ByteView /*message*/) {
    return std::nullopt;
}

}  // namespace dlog::sasl
