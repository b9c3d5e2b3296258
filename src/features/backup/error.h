/// The error type of the backup module.
#pragma once

#include "transfer/stored/error.h"

namespace dlog::backup {

namespace stored = transfer::stored;

using stored::Error;
using stored::failed;
using stored::Result;

}  // namespace dlog::backup
