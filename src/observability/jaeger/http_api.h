/// The paths of Jaeger's query service: those that its UI asks, and those of `/api/v3`.
#pragma once

#include "api/api.h"

namespace dlog::jaeger {

[[nodiscard]] api::Response answer(const api::Request& request, api::Source& source);

}  // namespace dlog::jaeger
