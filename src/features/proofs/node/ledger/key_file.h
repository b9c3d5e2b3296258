/// Stores a witness key in a file that only its owner can read.
#pragma once

#include <string>

#include "ledger/signed_head.h"
#include "port/ports.h"
#include "port/task.h"
#include "proof/keys.h"

namespace dlog::ledger {

/// Reads the key. If the file does not exist, generates a key with this name and writes it.
[[nodiscard]] port::Task<Result<proof::SignerKey>> load_or_create_key(const port::Ports* ports,
                                                                      std::string path,
                                                                      std::string name);

}  // namespace dlog::ledger
