/// Objects in a bucket of S3, or of a server that has its API.
#pragma once

#include "objects/s3_settings.h"
#include "objects/store.h"
#include "port/ports.h"

namespace dlog::objects {

/// Sends nothing yet. Fails if the certificates of the authorities cannot be read.
[[nodiscard]] Result<StorePtr> open_s3(const port::Ports& ports, S3Settings settings);

}  // namespace dlog::objects
