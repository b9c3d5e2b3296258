#include "federation/cometbft/keys.h"

#include <algorithm>

#include "base/assert.h"
#include "crypto/digest/hash.h"
#include "crypto/digest/signature.h"

namespace dlog::cometbft {

namespace {

template <class Array>
Array prefix_of(ByteView bytes) {
    Array prefix{};
    DLOG_ASSERT(bytes.size() >= prefix.size(), bytes.size());
    std::ranges::copy(bytes.first(prefix.size()), prefix.begin());
    return prefix;
}

}  // namespace

Hash sha256(ByteView bytes) {
    return prefix_of<Hash>(digest::hash_of(digest::Hash::kSha256, bytes));
}

Address address_of(const PublicKey& key) {
    return prefix_of<Address>(sha256(key));
}

bool verifies(const PublicKey& key, ByteView message, const Signature& signature) {
    const auto opened = digest::PublicKey::of_ed25519(key);
    return opened && opened->verifies(digest::SignatureKind::kEdDsa, message, signature);
}

PrivateKey::PrivateKey(const Seed& seed)
    : seed_(seed),
      key_(digest::SigningKey::of_ed25519(seed).value()),
      public_key_(prefix_of<PublicKey>(key_.public_key())) {}

Signature PrivateKey::sign(ByteView message) const {
    return prefix_of<Signature>(key_.sign(message));
}

}  // namespace dlog::cometbft
