/// An object store backed by a bucket of S3 or an S3-compatible server.
#pragma once

#include "objects/s3_settings.h"
#include "objects/store.h"
#include "port/ports.h"

namespace dlog::objects {

/// Sends no request. Fails if the CA certificates cannot be read.
[[nodiscard]] Result<StorePtr> open_s3(const port::Ports& ports, S3Settings settings);

}  // namespace dlog::objects
