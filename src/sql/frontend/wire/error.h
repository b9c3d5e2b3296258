/// Statement errors for the listeners, which talk to clients but never directly to the engine.
#pragma once

#include "contract/error.h"

namespace dlog::wire {

using contract::Error;
using contract::Result;

}  // namespace dlog::wire
