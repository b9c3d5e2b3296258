/// The endpoints of Loki's HTTP API that Grafana's data source calls
/// (https://grafana.com/docs/loki/latest/reference/loki-http-api/).
#pragma once

#include "wire/api/api.h"

namespace dlog::logql {

[[nodiscard]] api::Response answer(const api::Request& request, api::Source& source);

}  // namespace dlog::logql
