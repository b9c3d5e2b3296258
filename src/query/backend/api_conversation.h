/// A request to the API of another product, as a session of the engine.
#pragma once

#include <functional>
#include <memory>

#include "backend/conversation.h"
#include "api/api.h"

namespace dlog::backend {

using AnswerApi = std::function<api::Response(const api::Request&, api::Source&)>;

/// The first piece of the answer has the status. The whole response is made before it.
[[nodiscard]] std::unique_ptr<Conversation> make_api_conversation(api::Request request,
                                                                  AnswerApi answer);

}  // namespace dlog::backend
