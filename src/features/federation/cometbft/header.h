/// A block header (CometBFT's spec/core/data_structures.md, "Header").
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>

#include "federation/cometbft/keys.h"

namespace dlog::cometbft {

inline constexpr std::int64_t kBlockProtocol = 11;

/// `last_commit_hash` and `evidence_hash` are always empty.
struct Header {
    std::int64_t app_version = 0;
    std::string chain_id;
    std::int64_t height = 0;
    std::int64_t time_ms = 0;        ///< Since the Unix epoch.
    std::optional<Hash> last_block;  ///< Unset at height 1.
    Hash data_hash{};
    Hash validators_hash{};
    Hash next_validators_hash{};
    Hash consensus_hash{};
    Hash app_hash{};
    Hash last_results_hash{};
    Address proposer{};

    bool operator==(const Header&) const = default;
    auto fields(this auto& self) {
        return std::tie(self.app_version, self.chain_id, self.height, self.time_ms, self.last_block,
                        self.data_hash, self.validators_hash, self.next_validators_hash,
                        self.consensus_hash, self.app_hash, self.last_results_hash, self.proposer);
    }

    /// The hash that identifies the block, and that votes sign.
    [[nodiscard]] Hash hash() const;
};

}  // namespace dlog::cometbft
