/// Converts the public security options to those of the internal client.
#pragma once

#include "client/security.h"
#include "dlog/result.h"
#include "dlog/security.h"

namespace dlog::sdk {

[[nodiscard]] Result<client::Security> security_of(const SecurityOptions& options);

}  // namespace dlog::sdk
