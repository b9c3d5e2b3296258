/// The handlers of this module's commands. Each returns the exit code.
#pragma once

namespace dlog::cli {

struct Invocation;

/// `dlog audit` verifies externally that a log is append-only and that its records match the signed
/// Merkle tree.
int audit(const Invocation& invocation);

/// `dlog prove`, `dlog notarize` and `dlog verify` obtain and verify receipts for records and
/// files.
int prove(const Invocation& invocation);
int notarize(const Invocation& invocation);
/// Verifies a receipt offline.
int verify(const Invocation& invocation);

/// `dlog witness` cosigns the checkpoints of other clusters' append-only logs.
int witness(const Invocation& invocation);

}  // namespace dlog::cli
