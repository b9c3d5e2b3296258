#include "federation/cometbft/votes.h"

#include <utility>

#include "federation/cometbft/protobuf.h"

namespace dlog::cometbft {

bool Vote::is_well_formed() const {
    return (type == VoteType::kPrevote || type == VoteType::kPrecommit) && round >= 0;
}

std::string Vote::signed_bytes(std::string_view chain_id) const {
    Protobuf vote;
    vote.number(1, std::to_underlying(type)).fixed(2, height).fixed(3, round);
    if (value) vote.message(4, block_id(value));
    return vote.message(5, {}).bytes(6, as_bytes(chain_id)).delimited();
}

bool Vote::is_signed_by(const PublicKey& key, std::string_view chain_id) const {
    return verifies(key, as_bytes(signed_bytes(chain_id)), signature);
}

std::string Proposal::signed_bytes(std::string_view chain_id) const {
    constexpr std::int64_t kProposalType = 32;
    Protobuf proposal;
    proposal.number(1, kProposalType).fixed(2, height).fixed(3, round).number(4, valid_round);
    return proposal.message(5, block_id(value))
        .message(6, {})
        .bytes(7, as_bytes(chain_id))
        .delimited();
}

std::vector<Vote> Commit::votes(Height height, const Hash& value) const {
    std::vector<Vote> all;
    for (const auto& [validator, signature] : signatures) {
        all.push_back({VoteType::kPrecommit, height, round, value, validator, signature});
    }
    return all;
}

}  // namespace dlog::cometbft
