/// The messages between the peers of a federation (docs/formats/federation.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

#include "base/time.h"
#include "federation/chain/block.h"
#include "federation/member/address.h"

namespace dlog::member {

using chain::Hash;
using chain::Height;
using chain::PublicKey;
using chain::Result;
using cometbft::Round;

inline constexpr std::int32_t kProtocolVersion = 1;
/// The limit for messages from members and from peers that were dialed.
inline constexpr std::size_t kMessageBytesMax = chain::kBlockSizeMax + (1 << 20);
/// The limit for messages from all other peers.
inline constexpr std::size_t kSmallMessageBytesMax = 64 << 10;

struct Now {
    Instant instant;
    Timestamp wall;
};

/// The first message of each side. An empty `chain_id` requests the genesis.
struct Hello {
    std::int32_t protocol = kProtocolVersion;
    std::string chain_id;

    auto fields(this auto& self) { return std::tie(self.protocol, self.chain_id); }
};

struct Genesis {
    chain::Settings settings;

    auto fields(this auto& self) { return std::tie(self.settings); }
};

/// The last message on a link.
struct Goodbye {
    std::string reason;

    auto fields(this auto& self) { return std::tie(self.reason); }
};

/// Announces the last block that the sender can serve. It is also the keepalive.
struct Status {
    Height stored = 0;

    auto fields(this auto& self) { return std::tie(self.stored); }
};

struct Addresses {
    std::vector<SignedAddress> addresses;

    auto fields(this auto& self) { return std::tie(self.addresses); }
};

/// Requests blocks. The response is some `Decided` and a `BlocksEnd`.
struct GetBlocks {
    Height from = 0;

    auto fields(this auto& self) { return std::tie(self.from); }
};

struct Decided {
    chain::Block block;
    cometbft::Commit commit;
    std::vector<Buffer> batches;  ///< Those of each run.

    auto fields(this auto& self) { return std::tie(self.block, self.commit, self.batches); }
};

struct BlocksEnd {
    auto fields(this auto&) { return std::tie(); }
};

/// Votes of one height, round and type, by ascending validator.
struct Votes {
    std::vector<cometbft::Vote> votes;

    auto fields(this auto& self) { return std::tie(self.votes); }
};

/// Summarizes what the sender has. The response is what it lacks, and a `PullEnd`.
struct Pull {
    struct RoundSummary {
        Hash prevotes = {};
        Hash precommits = {};
        bool has_proposal = false;

        auto fields(this auto& self) {
            return std::tie(self.prevotes, self.precommits, self.has_proposal);
        }
    };

    Height height = 0;
    Round round = 0;
    std::map<Round, RoundSummary> rounds = {};
    std::vector<Hash> held = {};  ///< The ids of blocks, runs and transactions.

    auto fields(this auto& self) {
        return std::tie(self.height, self.round, self.rounds, self.held);
    }
};

struct PullEnd {
    /// The `height` if the `Pull` has exceeded the rate limit.
    static constexpr Height kUnanswered = INT64_MAX;

    /// The height that the sender is agreeing on, and whether the `Pull` was for that height.
    Height height = 0;
    bool has_sent_votes = false;
    Height stored = 0;

    auto fields(this auto& self) { return std::tie(self.height, self.has_sent_votes, self.stored); }
};

/// The position of a type is its number on the wire.
using Message =
    std::variant<Hello, Genesis, Goodbye, Status, Addresses, GetBlocks, Decided, BlocksEnd, Votes,
                 cometbft::Proposal, chain::Block, chain::Run, chain::Transaction, Pull, PullEnd>;

[[nodiscard]] inline Buffer encode_message(const Message& message) {
    return chain::encode(message);
}

}  // namespace dlog::member
