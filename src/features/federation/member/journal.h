/// The records of the topic NAME.journal: what a member has signed, and checkpoints of its state.
#pragma once

#include <cstdint>
#include <optional>
#include <tuple>
#include <variant>
#include <vector>

#include "federation/member/messages.h"

namespace dlog::member {

/// Precedes a precommit for a block. If all members restart while more than a third are locked,
/// only this block can still be decided, so it must not be lost.
struct Lock {
    Votes prevotes;
    chain::Block block;
    std::vector<Buffer> batches;

    auto fields(this auto& self) { return std::tie(self.prevotes, self.block, self.batches); }
};

/// The journal may lack what the member has signed before this time. Unset if it is complete.
struct Abstention {
    std::optional<std::int64_t> since_ms = {};

    auto fields(this auto& self) { return std::tie(self.since_ms); }
};

/// Replaces all earlier entries. Unless voting is forced, none is for a height above `height`.
struct Checkpoint {
    Buffer state;  ///< From `chain::encode_state`.
    Height height = 0;
    Abstention abstention;

    auto fields(this auto& self) { return std::tie(self.state, self.height, self.abstention); }
};

/// A process has taken over the journal. The earlier one's next write fails.
struct Takeover {
    std::uint64_t process = 0;

    auto fields(this auto& self) { return std::tie(self.process); }
};

using JournalEntry =
    std::variant<cometbft::Vote, cometbft::Proposal, Lock, Abstention, Checkpoint, Takeover>;

/// The state that results from replaying a journal's entries.
struct Journal {
    /// The member may have signed anything below this height, and nothing above it. The next three
    /// fields are what it has signed at this height.
    Height height = 0;
    std::vector<cometbft::Vote> votes;
    Round proposed_round = cometbft::kNoRound;
    std::optional<Lock> lock;
    Abstention abstention;
    /// The state of the last checkpoint, if any.
    Buffer checkpoint;

    void apply(JournalEntry entry);
};

}  // namespace dlog::member
