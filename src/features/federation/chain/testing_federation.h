/// Test fixtures: deterministic keys, a genesis, and runs.
#pragma once

#include <string>
#include <vector>

#include "federation/chain/block.h"

namespace dlog::chain::testing {

/// The members are named m0, m1, …
[[nodiscard]] std::string member_name(int number);
[[nodiscard]] PrivateKey key_of(int number);

/// The genesis of the topic "t", whose member N has the key N and the address "mN:1". A setting in
/// `more` replaces the default, or removes it if it is empty.
[[nodiscard]] CharterPtr make_genesis(int members, Settings more = {});

/// A batch at offset `first` with one record for each value.
[[nodiscard]] Buffer make_batch(const std::vector<std::string>& values, std::int64_t first = 0);
/// An unsigned run of these values, as if they were at offset `first` of an outbox.
[[nodiscard]] Run make_run(CharterPtr charter, const std::vector<std::string>& values,
                           std::int64_t first = 0);
/// Makes `run` the member's next one after `state`.
[[nodiscard]] Run sign_run(const State& state, int member, Run run);

[[nodiscard]] std::vector<std::string> values_of(const Buffer& batches);

/// The precommits of the members `signers` for a block.
[[nodiscard]] cometbft::Commit make_commit(const Executed& executed,
                                           const std::vector<int>& signers);

}  // namespace dlog::chain::testing
