/// Creates receipts: inclusion proofs for single records, which can be verified without the
/// cluster.
#pragma once

#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "partition/decode_offload.h"
#include "port/task.h"
#include "proofs/node/ledger/ledger.h"

namespace dlog::ledger {

/// Returns the receipt of the record at `offset` (docs/formats/receipt.md), once it is committed.
/// An expensive batch is decoded through `offload`.
[[nodiscard]] port::Task<Result<std::string>> make_receipt(node::Core& core, LedgerPtr ledger,
                                                           Offset offset, Instant deadline,
                                                           partition::Offload offload);

}  // namespace dlog::ledger
