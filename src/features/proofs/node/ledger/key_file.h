/// Stores a witness key in a file that only its owner can read.
#pragma once

#include <string>

#include "merkle/keys.h"
#include "port/ports.h"
#include "port/task.h"
#include "proofs/node/ledger/signed_head.h"

namespace dlog::ledger {

/// Reads the key. If the file does not exist, generates a key with this name and writes it.
[[nodiscard]] port::Task<Result<merkle::SignerKey>> load_or_create_key(const port::Ports* ports,
                                                                       std::string path,
                                                                       std::string name);

}  // namespace dlog::ledger
