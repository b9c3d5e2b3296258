/// Runs a Prometheus, Jaeger or Loki API request as an engine session.
#pragma once

#include <functional>
#include <memory>

#include "backend/conversation.h"
#include "wire/api/api.h"

namespace dlog::backend {

using ApiHandler = std::function<api::Response(const api::Request&, api::Source&)>;

/// The first response chunk carries the HTTP status. The whole response is built beforehand.
[[nodiscard]] std::unique_ptr<Conversation> make_api_conversation(api::Request request,
                                                                  ApiHandler answer);

}  // namespace dlog::backend
