/// `GET /v1/proofs/TOPIC/PARTITION/...`: a verified partition's Merkle tree in the format of
/// c2sp.org/tlog-tiles, and receipts.
#pragma once

#include "node/core.h"
#include "web/route.h"

namespace dlog::proofs {

/// `home` is the core that serves HTTP, and outlives the route.
[[nodiscard]] web::Route proof_route(node::Core& home);

}  // namespace dlog::proofs
