#include "crypto/envelope/data_keys.h"

#include <algorithm>
#include <utility>

#include "crypto/digest/hash.h"

namespace dlog::envelope {

namespace {

constexpr std::size_t kEncodedKeyBytes = 4 + 8 + sizeof(Secret);

}  // namespace

void DataKeys::add(const DataKey& key) {
    if (find(key.id) != nullptr) return;
    const auto order = [](const DataKey& one) { return std::pair(one.created_at.ms, one.id); };
    keys_.insert(std::ranges::upper_bound(keys_, order(key), {}, order), key);
}

const DataKey* DataKeys::find(std::uint32_t id) const {
    const auto found = std::ranges::find(keys_.rbegin(), keys_.rend(), id, &DataKey::id);
    return found == keys_.rend() ? nullptr : &*found;
}

DataKeys DataKeys::derive(std::string_view label) const {
    DataKeys derived = *this;
    for (DataKey& key : derived.keys_) key.secret = derive_secret(key.secret, label);
    return derived;
}

std::string DataKeys::encode() const {
    std::string encoded;
    for (const DataKey& key : keys_) {
        std::array<std::uint8_t, kEncodedKeyBytes> entry{};
        store_little_endian(&entry[0], key.id);
        store_little_endian(&entry[4], key.created_at.ms);
        store_little_endian(&entry[12], key.secret);
        encoded += as_text(entry);
    }
    return encoded;
}

std::optional<DataKeys> DataKeys::decode(ByteView bytes) {
    if (bytes.empty() || bytes.size() % kEncodedKeyBytes != 0) return std::nullopt;
    DataKeys keys;
    for (; !bytes.empty(); bytes = bytes.subspan(kEncodedKeyBytes)) {
        keys.add({.id = load_little_endian<std::uint32_t>(&bytes[0]),
                  .created_at = Timestamp{load_little_endian<std::int64_t>(&bytes[4])},
                  .secret = load_little_endian<Secret>(&bytes[12])});
    }
    return keys;
}

Secret derive_secret(const Secret& secret, std::string_view label) {
    return load_little_endian<Secret>(
        digest::hmac(digest::Hash::kSha256, secret, as_bytes(label)).data());
}

}  // namespace dlog::envelope
