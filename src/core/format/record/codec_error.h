/// Converts codec errors to record errors. Internal to this module.
#pragma once

#include "codec/error.h"
#include "record/error.h"

namespace dlog::record {

[[nodiscard]] Error from_codec(codec::Error error);

}  // namespace dlog::record
