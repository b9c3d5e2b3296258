/// A peer's network address, signed so that anyone may relay it.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>

#include "federation/cometbft/keys.h"

namespace dlog::member {

/// Has the form of a mutable item of BitTorrent's DHT (BEP 44), with the chain id as its salt.
struct SignedAddress {
    cometbft::PublicKey key = {};
    std::int64_t sequence = 0;  ///< A higher one replaces a lower one.
    std::string address;        ///< "HOST:PORT"
    cometbft::Signature signature = {};

    auto fields(this auto& self) {
        return std::tie(self.key, self.sequence, self.address, self.signature);
    }

    [[nodiscard]] static SignedAddress make(const cometbft::PrivateKey& key,
                                            const std::string& chain_id, std::int64_t sequence,
                                            std::string address);
    [[nodiscard]] bool is_valid(const std::string& chain_id) const;
};

}  // namespace dlog::member
