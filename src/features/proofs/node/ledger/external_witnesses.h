/// External witnesses are independent services that cosign the cluster's checkpoints
/// (c2sp.org/tlog-witness). Not even the whole cluster can deny what they have signed.
#pragma once

#include <string>

#include "merkle/tree.h"
#include "port/task.h"
#include "proofs/node/ledger/countersign.h"
#include "proofs/node/ledger/ledger.h"

namespace dlog::ledger {

/// Collects the witnesses' signatures on `checkpoint`, whose tree is `head`. Fails if fewer than
/// the required number sign. It does not wait long for the rest.
[[nodiscard]] port::Task<std::expected<Countersignatures, CountersignFailure>> collect_cosignatures(
    node::Core& core, LedgerPtr ledger, std::string checkpoint, merkle::TreeHead head);

}  // namespace dlog::ledger
