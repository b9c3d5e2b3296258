#include "merkle/keys.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/hex.h"
#include "base/text.h"
#include "crypto/digest/base64.h"

namespace dlog::merkle {

namespace {

constexpr std::string_view kPrivate = "PRIVATE+KEY+";

/// The non-ASCII spaces. The ASCII ones are below U+0021, and are rejected with the control
/// characters.
constexpr std::array<std::string_view, 18> kSpaces = {
    "\u0085", "\u00a0", "\u1680", "\u2000", "\u2001", "\u2002", "\u2003", "\u2004", "\u2005",
    "\u2006", "\u2007", "\u2008", "\u2009", "\u200a", "\u2028", "\u2029", "\u202f", "\u205f"};
constexpr std::string_view kWideSpace = "\u3000";

/// The bytes that precede a key of this kind.
std::string type_prefix(KeyKind kind) {
    return static_cast<char>(kind) +
           std::string(kind == KeyKind::kLogMlDsa ? "dlog/ml-dsa-87" : "");
}

std::optional<KeyKind> kind_of(ByteView typed_key) {
    for (const KeyKind kind : {KeyKind::kLog, KeyKind::kWitness, KeyKind::kLogMlDsa}) {
        if (as_text(typed_key).starts_with(type_prefix(kind))) return kind;
    }
    return std::nullopt;
}

digest::Bytes with_kind(KeyKind kind, ByteView key) {
    const std::string prefix = type_prefix(kind);
    digest::Bytes bytes(prefix.begin(), prefix.end());
    bytes.insert(bytes.end(), key.begin(), key.end());
    return bytes;
}

std::uint32_t id_of(KeyKind kind, std::string_view name, ByteView key) {
    const std::string text = std::string(name) + '\n' + std::string(as_text(with_kind(kind, key)));
    return load_big_endian<std::uint32_t>(
        digest::hash_of(digest::Hash::kSha256, as_bytes(text)).data());
}

/// The three parts of a public or private key's text.
struct KeyParts {
    std::string_view name;
    std::string_view id;
    KeyKind kind = KeyKind::kLog;
    digest::Bytes key;
};

Result<KeyParts> parts_of(std::string_view text) {
    KeyParts parts;
    const std::size_t first = text.find('+');
    const std::size_t second = first == std::string_view::npos ? first : text.find('+', first + 1);
    if (second == std::string_view::npos) {
        return malformed("a key is written as NAME+ID+KEY, with a \"+\" between the parts");
    }
    parts.name = text.substr(0, first);
    parts.id = text.substr(first + 1, second - first - 1);
    const auto bytes = digest::from_base64(text.substr(second + 1));
    if (!bytes || bytes->empty()) return malformed("the last part of the key is not base64");
    const auto kind = kind_of(*bytes);
    if (!kind) {
        return malformed("the key is of kind " + std::to_string(bytes->front()) +
                         "; only Ed25519 keys are known, kinds 1 and 4, and DLog's ML-DSA keys");
    }
    parts.kind = *kind;
    parts.key.assign(bytes->begin() + std::ssize(type_prefix(*kind)), bytes->end());
    return parts;
}

}  // namespace

bool is_key_name(std::string_view name) {
    const auto is_rejected = [](char c) {
        const auto byte = static_cast<std::uint8_t>(c);
        return byte <= 0x20 || byte == 0x7f || c == '+';
    };
    const auto contains = [name](std::string_view space) {
        return name.find(space) != std::string_view::npos;
    };
    return !name.empty() && is_utf8(name) && std::ranges::none_of(name, is_rejected) &&
           std::ranges::none_of(kSpaces, contains) && !contains(kWideSpace);
}

VerifierKey::VerifierKey(KeyKind kind, std::string_view name, ByteView key, digest::PublicKey open)
    : kind_(kind),
      name_(name),
      id_(id_of(kind, name, key)),
      key_(key.begin(), key.end()),
      open_(std::move(open)) {}

Result<VerifierKey> VerifierKey::make(KeyKind kind, std::string_view name, ByteView key) {
    if (!is_key_name(name)) {
        return malformed("\"" + printable(name) +
                         "\" is not a valid key name: it is empty, or has a " +
                         "space, a \"+\" or a control character");
    }
    auto open = kind == KeyKind::kLogMlDsa ? digest::PublicKey::of_ml_dsa_87(key)
                                           : digest::PublicKey::of_ed25519(key);
    if (!open) return malformed(std::move(open).error());
    return VerifierKey(kind, name, key, *std::move(open));
}

Result<VerifierKey> VerifierKey::parse(std::string_view text) {
    DLOG_TRY_ASSIGN(const KeyParts parts, parts_of(text));
    DLOG_TRY_ASSIGN(VerifierKey key, make(parts.kind, parts.name, parts.key));
    if (parts.id != hex(key.id(), 8)) {
        return malformed("the key's ID is \"" + printable(parts.id) +
                         "\", but its name and bytes give " + hex(key.id(), 8));
    }
    return key;
}

std::string VerifierKey::text() const {
    return name_ + '+' + hex(id_, 8) + '+' + digest::to_base64(with_kind(kind_, key_));
}

std::optional<VerifierKey> VerifierKey::for_origin(std::string_view origin) const {
    if (origin == name_) return *this;
    if (!origin.starts_with(name_ + "/") || !is_key_name(origin)) return std::nullopt;
    return VerifierKey(kind_, origin, key_, open_);
}

bool VerifierKey::verifies(std::string_view message, ByteView signature) const {
    using enum digest::SignatureKind;
    return open_.verifies(kind_ == KeyKind::kLogMlDsa ? kMlDsa87 : kEdDsa, as_bytes(message),
                          signature);
}

Result<SignerKey> SignerKey::make(KeyKind kind, std::string_view name, ByteView seed) {
    auto key = kind == KeyKind::kLogMlDsa ? digest::SigningKey::of_ml_dsa_87(seed)
                                          : digest::SigningKey::of_ed25519(seed);
    if (!key) return malformed(std::move(key).error());
    DLOG_TRY_ASSIGN(VerifierKey verifier, VerifierKey::make(kind, name, key->public_key()));
    return SignerKey(std::move(verifier), seed, *std::move(key));
}

Result<SignerKey> SignerKey::parse(std::string_view text) {
    if (!text.starts_with(kPrivate)) {
        return malformed("a private key begins with \"" + std::string(kPrivate) + '"');
    }
    DLOG_TRY_ASSIGN(const KeyParts parts, parts_of(text.substr(kPrivate.size())));
    DLOG_TRY_ASSIGN(SignerKey key, make(parts.kind, parts.name, parts.key));
    if (parts.id != hex(key.verifier().id(), 8)) {
        return malformed("the private key's ID does not match its name and bytes");
    }
    return key;
}

Result<SignerKey> SignerKey::ml_dsa_key() const {
    constexpr std::string_view kLabel = "dlog log key: ML-DSA-87";
    return make(KeyKind::kLogMlDsa, verifier_.name(),
                digest::hmac(digest::Hash::kSha256, seed_, as_bytes(kLabel)));
}

std::string SignerKey::text() const {
    return std::string(kPrivate) + verifier_.name() + '+' + hex(verifier_.id(), 8) + '+' +
           digest::to_base64(with_kind(verifier_.kind(), seed_));
}

digest::Bytes SignerKey::sign(std::string_view message) const {
    return key_.sign(as_bytes(message));
}

}  // namespace dlog::merkle
