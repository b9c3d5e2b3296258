/// Result types shared by the functions of the transfer module.
#pragma once

#include <string>
#include <vector>

#include "client/error.h"

namespace dlog::transfer {

using client::refused;
using client::Result;

/// Messages for the user, without a final period. Each names something that was skipped or changed,
/// and why. They are not errors.
using Notes = std::vector<std::string>;

}  // namespace dlog::transfer
