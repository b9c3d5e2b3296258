/// `dlog audit` verifies externally that a log is append-only and that its records match the signed
/// Merkle tree.
#pragma once

namespace dlog::cli {

struct Invocation;

int audit(const Invocation& invocation);

}  // namespace dlog::cli
