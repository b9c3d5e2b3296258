#include "federation/member/address.h"

#include <algorithm>
#include <utility>

namespace dlog::member {

namespace {

constexpr std::size_t kAddressBytesMax = 260;

/// BEP 44, "Signature Verification".
std::string signed_item(const SignedAddress& item, const std::string& salt) {
    const auto bencoded = [](const std::string& text) {
        return std::to_string(text.size()) + ':' + text;
    };
    return "4:salt" + bencoded(salt) + "3:seqi" + std::to_string(item.sequence) + "e1:v" +
           bencoded(item.address);
}

}  // namespace

SignedAddress SignedAddress::make(const cometbft::PrivateKey& key, const std::string& chain_id,
                                  std::int64_t sequence, std::string address) {
    SignedAddress item{key.public_key(), sequence, std::move(address)};
    item.signature = key.sign(as_bytes(signed_item(item, chain_id)));
    return item;
}

bool SignedAddress::is_valid(const std::string& chain_id) const {
    const auto is_graphic = [](char c) { return c > ' ' && c <= '~'; };
    return address.size() <= kAddressBytesMax && address.contains(':') &&
           std::ranges::all_of(address, is_graphic) &&
           cometbft::verifies(key, as_bytes(signed_item(*this, chain_id)), signature);
}

}  // namespace dlog::member
