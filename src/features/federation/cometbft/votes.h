/// Votes and proposals, and their canonical bytes (CometBFT's spec/consensus/signing.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "federation/cometbft/keys.h"

namespace dlog::cometbft {

using Height = std::int64_t;
using Round = std::int32_t;
inline constexpr Round kNoRound = -1;
/// A position in the validator set of one height.
using ValidatorIndex = std::uint8_t;

/// The numbers are CometBFT's.
enum class VoteType : std::uint8_t { kPrevote = 1, kPrecommit = 2 };

struct Vote {
    VoteType type = VoteType::kPrevote;
    Height height = 0;
    Round round = 0;
    std::optional<Hash> value = {};  ///< The block's hash. Unset in a vote for nil.
    ValidatorIndex validator = 0;    ///< Not signed.
    Signature signature = {};

    bool operator==(const Vote&) const = default;
    auto fields(this auto& self) {
        return std::tie(self.type, self.height, self.round, self.value, self.validator,
                        self.signature);
    }

    /// False if the type or the round is out of range.
    [[nodiscard]] bool is_well_formed() const;
    [[nodiscard]] std::string signed_bytes(std::string_view chain_id) const;
    [[nodiscard]] bool is_signed_by(const PublicKey& key, std::string_view chain_id) const;
};

struct Proposal {
    Height height = 0;
    Round round = 0;
    /// The earlier round in which a quorum prevoted for the block, or kNoRound for a new block.
    Round valid_round = kNoRound;
    Hash value = {};
    Signature signature = {};

    auto fields(this auto& self) {
        return std::tie(self.height, self.round, self.valid_round, self.value, self.signature);
    }

    [[nodiscard]] std::string signed_bytes(std::string_view chain_id) const;
};

/// The precommits of one round for one block.
struct Commit {
    struct Entry {
        ValidatorIndex validator = 0;
        Signature signature = {};

        auto fields(this auto& self) { return std::tie(self.validator, self.signature); }
    };

    Round round = 0;
    std::vector<Entry> signatures = {};  ///< By ascending validator.

    auto fields(this auto& self) { return std::tie(self.round, self.signatures); }

    [[nodiscard]] std::vector<Vote> votes(Height height, const Hash& value) const;
};

}  // namespace dlog::cometbft
