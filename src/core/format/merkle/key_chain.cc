#include "merkle/key_chain.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "merkle/lines.h"
#include "merkle/note.h"

namespace dlog::merkle {

namespace {

/// No checkpoint starts with this line, because a log's name cannot contain a space.
constexpr std::string_view kRotationLine = "dlog key rotation 1";
constexpr std::string_view kOldKeyField = "old";
constexpr std::string_view kNewKeyField = "new";

std::string text_of_rotation(const VerifierKey& before, const VerifierKey& after, Timestamp time) {
    return std::string(kRotationLine) + '\n' + std::string(kTimeField) + ' ' +
           std::to_string(time.ms) + '\n' + std::string(kOldKeyField) + ' ' + before.text() + '\n' +
           std::string(kNewKeyField) + ' ' + after.text() + '\n';
}

Result<VerifierKey> take_key(std::string_view& text, std::string_view name) {
    const auto line = take_line(text);
    const auto field = line ? field_in(*line, name) : std::nullopt;
    if (!field)
        return malformed("the key rotation does not name the " + std::string(name) + " key");
    DLOG_TRY_ASSIGN(VerifierKey key, VerifierKey::parse(*field));
    if (key.kind() != KeyKind::kLog) {
        return malformed("the rotation of a log key names a witness key");
    }
    return key;
}

/// Consumes the first of several signed notes that are separated by empty lines.
std::string_view take_note(std::string_view& text) {
    const std::size_t signatures = text.find("\n\n");
    const std::size_t end =
        signatures == std::string_view::npos ? signatures : text.find("\n\n", signatures + 2);
    const std::string_view note = text.substr(0, end == std::string_view::npos ? end : end + 1);
    text.remove_prefix(note.size());
    return note;
}

/// Returns `key` under the trusted key's name, since a cluster's key may be trusted for just one of
/// its logs.
VerifierKey named_as(const VerifierKey& key, const VerifierKey& trusted) {
    return key.for_origin(trusted.name()).value_or(key);
}

bool are_one(const VerifierKey& trusted, const VerifierKey& key) {
    return trusted.kind() == key.kind() && std::ranges::equal(trusted.key(), key.key()) &&
           (key.for_origin(trusted.name()) || trusted.for_origin(key.name()));
}

}  // namespace

Note key_rotation_note(const VerifierKey& before, const VerifierKey& after, Timestamp now) {
    DLOG_ASSERT(before.kind() == KeyKind::kLog && now.ms >= 0, now.ms);
    DLOG_ASSERT(after.kind() == KeyKind::kLog && before.name() == after.name(), after.name());
    return {.text = text_of_rotation(before, after, now), .signatures = {}};
}

std::string sign_key_rotation(const SignerKey& before, const SignerKey& after, Timestamp now) {
    Note note = key_rotation_note(before.verifier(), after.verifier(), now);
    note.sign(before, now);
    note.sign(after, now);
    return note.to_text();
}

Result<KeyRotation> parse_key_rotation(std::string_view text) {
    DLOG_TRY_ASSIGN(const Note note, parse_note(text));
    std::string_view rest = note.text;
    if (take_line(rest) != kRotationLine) {
        return malformed("a key rotation must start with the line \"" + std::string(kRotationLine) +
                         '"');
    }
    const auto line = take_line(rest);
    const auto field = line ? field_in(*line, kTimeField) : std::nullopt;
    const auto time = field ? number_in(*field) : std::nullopt;
    if (!time || *time > INT64_MAX) return malformed("the key rotation has no valid time");
    DLOG_TRY_ASSIGN(VerifierKey before, take_key(rest, kOldKeyField));
    DLOG_TRY_ASSIGN(VerifierKey after, take_key(rest, kNewKeyField));
    if (!rest.empty()) return malformed("the key rotation has extra lines");
    if (before.name() != after.name() || before == after) {
        return malformed("the rotation of " + printable(before.name()) +
                         "'s key has an invalid new key, " + printable(after.text()));
    }
    const std::array keys = {before, after};
    DLOG_TRY_ASSIGN(const std::vector<NoteSigner> signers, verify(note, keys));
    if (signers.size() != keys.size()) {
        return untrusted("the rotation of " + printable(before.name()) +
                         "'s key is not signed by both keys");
    }
    return KeyRotation{.before = std::move(before),
                       .after = std::move(after),
                       .time = Timestamp{static_cast<std::int64_t>(*time)},
                       .note = std::string(text)};
}

Result<KeyChain> KeyChain::parse(std::string_view text) {
    if (text.size() > kNoteBytesMax) return malformed("the key chain exceeds 1 MiB");
    const auto line = take_line(text);
    if (!line) return malformed("a key chain must start with a line that holds the first key");
    DLOG_TRY_ASSIGN(VerifierKey first, VerifierKey::parse(*line));
    if (first.kind() != KeyKind::kLog) return malformed("the first key is not a log's Ed25519 key");
    KeyChain chain(std::move(first));
    while (!text.empty()) {
        if (take_line(text) != "") return malformed("an empty line is missing between the keys");
        DLOG_TRY(chain.add(take_note(text)));
    }
    return chain;
}

std::string KeyChain::text() const {
    std::string text = first_.text() + '\n';
    for (const KeyRotation& rotation : rotations_) text += '\n' + rotation.note;
    return text;
}

Result<void> KeyChain::add(std::string_view note) {
    if (rotations_.size() == kKeyRotationsMax) {
        return malformed("the log has had more than " + std::to_string(kKeyRotationsMax) + " keys");
    }
    DLOG_TRY_ASSIGN(KeyRotation rotation, parse_key_rotation(note));
    if (rotation.before != newest()) {
        return malformed("the rotation to " + printable(rotation.after.text()) +
                         " does not start from the previous key, " + printable(newest().text()));
    }
    rotations_.push_back(std::move(rotation));
    return {};
}

KeyChain KeyChain::last(std::size_t count) const {
    if (count >= rotations_.size()) return *this;
    const auto begin = rotations_.end() - static_cast<std::ptrdiff_t>(count);
    KeyChain part(count == 0 ? newest() : begin->before);
    part.rotations_.assign(begin, rotations_.end());
    return part;
}

Trust trust_in(const KeyChain& chain) {
    Trust trust{.logs = {chain.first()}};
    trust_successors(trust, chain);
    return trust;
}

Result<Trust> parse_trust(std::string_view text) {
    if (!text.contains('\n')) {
        DLOG_TRY_ASSIGN(VerifierKey key, VerifierKey::parse(text));
        if (key.kind() == KeyKind::kLogMlDsa)
            return malformed(
                "give the log's Ed25519 key; only `dlog verify` and `dlog audit` take an ML-DSA "
                "key");
        return Trust{.logs = {std::move(key)}};
    }
    DLOG_TRY_ASSIGN(const KeyChain chain, KeyChain::parse(text));
    return trust_in(chain);
}

void trust_successors(Trust& trust, const KeyChain& chain) {
    for (VerifierKey& trusted : trust.logs) {
        for (const KeyRotation& rotation : chain.rotations()) {
            if (!are_one(trusted, rotation.before)) continue;
            VerifierKey next = named_as(rotation.after, trusted);
            trust.retired.push_back(
                {.key = std::exchange(trusted, std::move(next)), .until = rotation.time});
        }
    }
}

}  // namespace dlog::merkle
