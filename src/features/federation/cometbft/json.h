/// The JSON results of the RPC methods that a light client calls (CometBFT's rpc/openapi).
#pragma once

#include <string>

#include "federation/cometbft/header.h"
#include "federation/cometbft/validators.h"
#include "federation/cometbft/votes.h"

namespace dlog::cometbft {

/// The result of `commit`. The commit must have passed `verify_commit` with these validators.
[[nodiscard]] std::string commit_json(const Header& header, const Commit& commit,
                                      const ValidatorSet& validators);
/// The result of `validators`, in one page.
[[nodiscard]] std::string validators_json(Height height, const ValidatorSet& validators);

}  // namespace dlog::cometbft
