/// Reads the `proofs.*` settings, which configure external witnesses.
#pragma once

#include "node/proof_config.h"
#include "server/config.h"

namespace dlog::server {

[[nodiscard]] ConfigResult<node::ProofConfig> make_proof_config(const Config& config);

}  // namespace dlog::server
