/// The endpoints of Jaeger's query service: the API that its UI calls, and `/api/v3`.
#pragma once

#include "wire/api/api.h"

namespace dlog::jaeger {

[[nodiscard]] api::Response answer(const api::Request& request, api::Source& source);

}  // namespace dlog::jaeger
