#include "sasl/scram.h"

#include <utility>

#include "base/assert.h"
#include "crypto/digest/base64.h"
#include "sasl/mock_credentials.h"
#include "sasl/saslprep.h"
#include "sasl/scram_message.h"

namespace dlog::sasl {

namespace {

/// Limits the iterations that a client computes for a server that is not yet authenticated. Some
/// servers exceed Kafka's maximum.
constexpr std::uint32_t kClientIterationsMax = 1'000'000;
constexpr std::string_view kNoBinding = "n,,";

digest::Bytes exclusive_or(digest::Bytes left, ByteView right) {
    DLOG_ASSERT(left.size() == right.size(), left.size(), right.size());
    for (std::size_t index = 0; index < left.size(); ++index) left[index] ^= right[index];
    return left;
}

}  // namespace

std::string make_nonce(ByteView random) {
    DLOG_ASSERT(random.size() >= 16, random.size());
    return digest::to_base64url(random);
}

bool presents_token(ByteView message) {
    if (message.size() > kMessageBytesMax) return false;
    const auto first = parse_client_first(as_text(message));
    return first && first->is_token;
}

std::expected<Reply, AuthFailure> ScramServer::step(ByteView message) {
    const State state = std::exchange(state_, State::kDone);
    DLOG_ASSERT(state != State::kDone);
    if (message.size() > kMessageBytesMax) return std::unexpected(malformed("it is too long"));
    return state == State::kFirst ? greet(as_text(message)) : check(as_text(message));
}

std::expected<Reply, AuthFailure> ScramServer::greet(std::string_view message) {
    auto first = parse_client_first(message);
    if (!first) return std::unexpected(malformed(first.error()));
    if (!claimed_name_.empty()) {
        first->name = claimed_name_;
        first->is_token = false;
    }
    if (first->name.empty()) return std::unexpected(malformed("the name is empty"));
    if (first->is_token && !find_token_) {
        return std::unexpected(AuthFailure{.answer = "Delegation tokens are disabled.",
                                           .reason = "it used a delegation token",
                                           .claimed_name = std::move(first->name)});
    }
    if (!first->acts_as.empty() && first->acts_as != first->name) {
        return std::unexpected(AuthFailure{.answer = "Cannot authenticate as another user.",
                                           .reason = "it tried to act as another user",
                                           .claimed_name = std::move(first->name)});
    }
    name_ = std::move(first->name);
    identity_ = {.name = name_};
    if (first->is_token) {
        auto holder = find_token_(mechanism_, name_);
        credential_ = holder ? std::move(holder->credential)
                             : mock_token(mechanism_, name_, users_.mock_key());
        if (holder) identity_ = std::move(holder->identity);
    } else {
        credential_ = find_or_mock(users_, mechanism_, name_);
    }
    header_ = first->header;
    nonce_.insert(0, first->nonce);
    std::string answer = "r=" + nonce_ + ",s=" + digest::to_base64(credential_.salt) +
                         ",i=" + std::to_string(credential_.iterations);
    signed_ = std::string(first->bare) + "," + answer;
    state_ = State::kFinal;
    return Reply{.message = std::move(answer)};
}

std::expected<Reply, AuthFailure> ScramServer::check(std::string_view message) {
    const auto final = parse_client_final(message);
    if (!final) return std::unexpected(malformed(final.error()));
    if (as_text(final->header) != header_) {
        return std::unexpected(malformed("the header does not match"));
    }
    // librdkafka before 2.2 sends its part of the nonce twice, and Kafka accepts that.
    if (!final->nonce.ends_with(nonce_)) {
        return std::unexpected(malformed("the nonce does not match"));
    }

    const digest::Hash hash = hash_of(mechanism_);
    signed_ += ",";
    signed_ += final->without_proof;
    std::optional<ByteView> server_key;
    for (const ScramKeys& keys : key_forms(mechanism_, credential_)) {
        const digest::Bytes signature = digest::hmac(hash, keys.stored_key, as_bytes(signed_));
        if (final->proof.size() == signature.size() &&
            digest::equal_in_constant_time(
                digest::hash_of(hash, exclusive_or(final->proof, signature)), keys.stored_key))
            server_key = keys.server_key;
    }
    if (!server_key) {
        return std::unexpected(AuthFailure{.answer = "The user name or the password is wrong.",
                                           .reason = "the user name or the password is wrong",
                                           .claimed_name = name_});
    }
    const digest::Bytes proof = digest::hmac(hash, *server_key, as_bytes(signed_));
    return Reply{.message = "v=" + digest::to_base64(proof), .identity = identity_};
}

AuthFailure ScramServer::malformed(const std::string& what) const {
    std::string sentence =
        "The " + std::string(name_of(mechanism_)) + " message is malformed: " + what + ".";
    return {.answer = sentence, .reason = sentence, .claimed_name = name_};
}

std::string ScramClient::bare() const {
    return "n=" + escape_name(name_) + ",r=" + nonce_ + (is_token_ ? ",tokenauth=true" : "");
}

std::string ScramClient::begin() {
    return std::string(kNoBinding) + bare();
}

std::expected<std::optional<std::string>, std::string> ScramClient::step(ByteView message) {
    return expected_signature_.empty() ? prove(as_text(message)) : check(as_text(message));
}

ScramClient::Step ScramClient::prove(std::string_view message) {
    const auto first = parse_server_first(message);
    if (!first) {
        return std::unexpected("The server's SCRAM message is malformed: " + first.error() + ".");
    }
    if (!first->nonce.starts_with(nonce_) || first->nonce.size() == nonce_.size()) {
        return std::unexpected("The server's SCRAM nonce does not match the client's.");
    }
    // With fewer iterations, a malicious server could brute-force the password from the proof.
    if (first->iterations < kScramIterationsMin || first->iterations > kClientIterationsMax) {
        return std::unexpected("The server requires " + std::to_string(first->iterations) +
                               " iterations; " + std::to_string(kScramIterationsMin) + " to " +
                               std::to_string(kClientIterationsMax) + " are safe.");
    }
    const digest::Hash hash = hash_of(mechanism_);
    const digest::Bytes salted =
        digest::pbkdf2(hash, as_bytes(password_), first->salt, first->iterations);
    const digest::Bytes client_key = digest::hmac(hash, salted, as_bytes("Client Key"));
    const ScramCredential credential =
        make_scram_credential_of_salted(mechanism_, salted, first->salt, first->iterations);

    std::string answer =
        "c=" + digest::to_base64(as_bytes(kNoBinding)) + ",r=" + std::string(first->nonce);
    const std::string all = bare() + "," + std::string(message) + "," + answer;
    const digest::Bytes signature = digest::hmac(hash, credential.stored_key, as_bytes(all));
    expected_signature_ = digest::hmac(hash, credential.server_key, as_bytes(all));
    return answer + ",p=" + digest::to_base64(exclusive_or(client_key, signature));
}

ScramClient::Step ScramClient::check(std::string_view message) const {
    const auto final = parse_server_final(message);
    if (final && !final->error.empty()) {
        return std::unexpected("The server rejected authentication: " + std::string(final->error) +
                               ".");
    }
    if (!final || !digest::equal_in_constant_time(final->signature, expected_signature_)) {
        return std::unexpected(
            "The server sent an invalid SCRAM signature: it may be an impostor.");
    }
    return std::nullopt;
}

}  // namespace dlog::sasl
