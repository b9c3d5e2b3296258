/// Keys that sign notes, as names with Ed25519 keys (c2sp.org/signed-note,
/// c2sp.org/tlog-cosignature).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "digest/hash.h"
#include "digest/signature.h"
#include "digest/signing_key.h"
#include "proof/error.h"

namespace dlog::proof {

/// The number that stands for it is part of the format.
enum class KeyKind : std::uint8_t {
    kLog = 0x01,      ///< signs the text of a note
    kWitness = 0x04,  ///< signs it with the time at which it was seen: a cosignature
};

/// Not empty, UTF-8, without control characters, Unicode spaces and "+".
[[nodiscard]] bool is_key_name(std::string_view name);

/// The public half. Its text is `NAME+ID+KEY`, as in
/// "example.com/foo+530d903a+AekyeRrm56hApGFkyQR4ZCbV54Id2LKaANYcrnKv3U2k".
class VerifierKey {
  public:
    /// `key` has 32 bytes.
    [[nodiscard]] static Result<VerifierKey> make(KeyKind kind, std::string_view name,
                                                  ByteView key);
    [[nodiscard]] static Result<VerifierKey> parse(std::string_view text);
    [[nodiscard]] std::string text() const;

    [[nodiscard]] KeyKind kind() const { return kind_; }
    [[nodiscard]] const std::string& name() const { return name_; }
    /// Signatures name it, so that others can be told apart. It is no secret and no proof.
    [[nodiscard]] std::uint32_t id() const { return id_; }
    [[nodiscard]] ByteView key() const { return key_; }

    /// The key that signs for the log `origin`, if this one may: its name is the origin, or the
    /// part of it before a "/". So one key of a cluster stands for the logs of all its partitions.
    [[nodiscard]] std::optional<VerifierKey> for_origin(std::string_view origin) const;

    [[nodiscard]] bool verifies(std::string_view message, ByteView signature) const;

    bool operator==(const VerifierKey& other) const {
        return kind_ == other.kind_ && name_ == other.name_ && key_ == other.key_;
    }

  private:
    VerifierKey(KeyKind kind, std::string_view name, ByteView key, digest::PublicKey open);

    KeyKind kind_;
    std::string name_;
    std::uint32_t id_;
    digest::Bytes key_;
    digest::PublicKey open_;
};

/// The private half. Its text is that of Go's golang.org/x/mod/sumdb/note:
/// `PRIVATE+KEY+NAME+ID+SEED`.
class SignerKey {
  public:
    /// `seed` has 32 random bytes, as secret as the key. One seed may have several names: a log's
    /// key is named after its origin.
    [[nodiscard]] static Result<SignerKey> make(KeyKind kind, std::string_view name, ByteView seed);
    [[nodiscard]] static Result<SignerKey> parse(std::string_view text);
    /// A secret.
    [[nodiscard]] std::string text() const;
    /// A secret.
    [[nodiscard]] ByteView seed() const { return seed_; }

    [[nodiscard]] const VerifierKey& verifier() const { return verifier_; }
    [[nodiscard]] digest::Bytes sign(std::string_view message) const;

  private:
    SignerKey(VerifierKey verifier, ByteView seed, digest::SigningKey key)
        : verifier_(std::move(verifier)), seed_(seed.begin(), seed.end()), key_(std::move(key)) {}

    VerifierKey verifier_;
    digest::Bytes seed_;
    digest::SigningKey key_;
};

}  // namespace dlog::proof
