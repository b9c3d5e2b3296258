/// Rotation of the cluster's log signing key: `dlog cluster rotate-key`, and how auditors follow
/// the chain from an old key to the new one.
#pragma once

#include <string>
#include <vector>

#include "merkle/checkpoint.h"
#include "merkle/keys.h"
#include "port/task.h"
#include "proofs/cli/auditor.h"

namespace dlog::cli {

struct Invocation;

int rotate_key(const Invocation& invocation);

/// Fetches the key chain from each node, and trusts the successors of trusted keys. Nodes that
/// return no valid chain are ignored.
[[nodiscard]] port::Task<void> follow_keys(const std::vector<Fetch>* nodes, merkle::Trust* trust);

/// Returns the trusted key that signed the checkpoint, to be pinned for the next audit. A node that
/// has not yet seen the newest key signs with the previous one.
[[nodiscard]] merkle::VerifierKey signing_key_of(const std::string& checkpoint,
                                                 const merkle::Trust& trust);

}  // namespace dlog::cli
