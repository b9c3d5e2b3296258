/// The errors of statements, for the doors: they speak with clients, and never with the engine.
#pragma once

#include "contract/error.h"

namespace dlog::wire {

using contract::Error;
using contract::Result;

}  // namespace dlog::wire
