/// Named keys that sign notes (c2sp.org/signed-note, c2sp.org/tlog-cosignature).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "crypto/digest/hash.h"
#include "crypto/digest/signature.h"
#include "crypto/digest/signing_key.h"
#include "merkle/error.h"

namespace dlog::merkle {

/// The numeric values are part of the format.
enum class KeyKind : std::uint8_t {
    kLog = 0x01,      ///< Ed25519; signs the text of a note.
    kWitness = 0x04,  ///< Ed25519; signs the text together with the current time: a cosignature.
    /// ML-DSA-87; signs the text of a note. The format reserves this value for unassigned types.
    kLogMlDsa = 0xff,
};

/// A valid name is non-empty UTF-8 without control characters, Unicode spaces or "+".
[[nodiscard]] bool is_key_name(std::string_view name);

/// A public key. Its text is `NAME+ID+KEY`, as in
/// "example.com/foo+530d903a+AekyeRrm56hApGFkyQR4ZCbV54Id2LKaANYcrnKv3U2k".
class VerifierKey {
  public:
    /// `key` has 32 bytes, or 2,592 for ML-DSA.
    [[nodiscard]] static Result<VerifierKey> make(KeyKind kind, std::string_view name,
                                                  ByteView key);
    [[nodiscard]] static Result<VerifierKey> parse(std::string_view text);
    [[nodiscard]] std::string text() const;

    [[nodiscard]] KeyKind kind() const { return kind_; }
    [[nodiscard]] const std::string& name() const { return name_; }
    /// The short id by which signatures refer to this key. It is not secret, and proves nothing.
    [[nodiscard]] std::uint32_t id() const { return id_; }
    [[nodiscard]] ByteView key() const { return key_; }

    /// Returns this key renamed to the log name `origin`, if the key's name equals it or is a
    /// prefix of it that ends before a "/". One cluster key thus covers the logs of all partitions.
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

/// A private key. Its text format is that of Go's golang.org/x/mod/sumdb/note:
/// `PRIVATE+KEY+NAME+ID+SEED`.
class SignerKey {
  public:
    /// `seed` is 32 random bytes, and as secret as the key. One seed may be used under several
    /// names, because each log's key carries that log's name.
    [[nodiscard]] static Result<SignerKey> make(KeyKind kind, std::string_view name, ByteView seed);
    [[nodiscard]] static Result<SignerKey> parse(std::string_view text);
    /// The result contains the private key, and must be kept secret.
    [[nodiscard]] std::string text() const;
    /// The seed must be kept secret.
    [[nodiscard]] ByteView seed() const { return seed_; }

    /// Derives the ML-DSA key with the same name from the seed. A quantum computer that breaks an
    /// Ed25519 key learns only a hash of its seed (RFC 8032 §5.1.5). Fails before OpenSSL 3.5.
    [[nodiscard]] Result<SignerKey> ml_dsa_key() const;

    [[nodiscard]] const VerifierKey& verifier() const { return verifier_; }
    [[nodiscard]] digest::Bytes sign(std::string_view message) const;

  private:
    SignerKey(VerifierKey verifier, ByteView seed, digest::SigningKey key)
        : verifier_(std::move(verifier)), seed_(seed.begin(), seed.end()), key_(std::move(key)) {}

    VerifierKey verifier_;
    digest::Bytes seed_;
    digest::SigningKey key_;
};

}  // namespace dlog::merkle
