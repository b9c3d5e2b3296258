/// Witnesses outside of the cluster sign its checkpoints (c2sp.org/tlog-witness). Not even the
/// whole cluster can deny what they have signed.
#pragma once

#include <cstdint>
#include <string>

#include "ledger/countersign.h"
#include "ledger/ledger.h"
#include "port/task.h"
#include "proof/tree.h"

namespace dlog::ledger {

/// Has the log's witnesses sign `checkpoint`, whose tree is `head`. Fails if fewer do than are
/// required; others that take long are done without.
[[nodiscard]] port::Task<std::expected<Countersignatures, CountersignFailure>> ask_witnesses(
    node::Core& core, LedgerPtr ledger, std::string checkpoint, proof::TreeHead head);

}  // namespace dlog::ledger
