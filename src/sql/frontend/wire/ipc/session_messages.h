/// Converts sessions and their responses to and from IPC messages.
#pragma once

#include <optional>
#include <string>

#include "base/buffer.h"
#include "wire/api/request.h"
#include "wire/frames.h"
#include "wire/ipc/messages/sessions.h"

namespace dlog::ipc {

[[nodiscard]] OpenPostgres to_message(std::string user, const wire::PostgresClient& client);
/// The statement text is sent as the frame payload.
[[nodiscard]] OpenStatement to_message(std::string user, const wire::HttpStatement& statement);
/// The message points into `request`.
[[nodiscard]] OpenRequest to_message(std::string user, const api::Request& request);

[[nodiscard]] api::Request request_in(const OpenRequest& message);
[[nodiscard]] wire::PostgresClient client_in(const OpenPostgres& message);
/// Returns nullopt for an unknown format.
[[nodiscard]] std::optional<wire::HttpStatement> statement_in(const OpenStatement& message,
                                                              std::string text);

/// The response bytes are the frame payload. An error is sent as Failed instead.
[[nodiscard]] Piece to_message(const wire::Response& answer);
/// Returns nullopt if `next` or another field is out of range.
[[nodiscard]] std::optional<wire::Response> answer_in(const Piece& message, Buffer bytes);

/// The unread client input is the frame payload.
[[nodiscard]] Returned to_message(const wire::Returned& returned);
/// Returns nullopt if a duration is out of range.
[[nodiscard]] std::optional<wire::Returned> returned_in(const Returned& message, Buffer unread);

[[nodiscard]] std::optional<wire::Interrupt> reason_in(const Interrupt& message);

}  // namespace dlog::ipc
