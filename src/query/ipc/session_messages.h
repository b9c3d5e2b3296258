/// Sessions and their answers as messages.
#pragma once

#include <optional>
#include <string>

#include "api/request.h"
#include "base/buffer.h"
#include "ipc/messages/sessions.h"
#include "wire/frames.h"

namespace dlog::ipc {

[[nodiscard]] OpenPostgres to_message(std::string user, const wire::PostgresClient& client);
/// The frame carries the statement's text.
[[nodiscard]] OpenStatement to_message(std::string user, const wire::HttpStatement& statement);
/// The message views `request`.
[[nodiscard]] OpenRequest to_message(std::string user, const api::Request& request);

[[nodiscard]] api::Request request_in(const OpenRequest& message);
[[nodiscard]] wire::PostgresClient client_in(const OpenPostgres& message);
/// Returns nothing for a format that does not exist.
[[nodiscard]] std::optional<wire::HttpStatement> statement_in(const OpenStatement& message,
                                                              std::string text);

/// The frame carries the answer's bytes. An answer with an error is the message Failed.
[[nodiscard]] Piece to_message(const wire::Answer& answer);
/// Returns nothing for a `next` that does not exist.
[[nodiscard]] std::optional<wire::Answer> answer_in(const Piece& message, Buffer bytes);

/// The frame carries what is unread.
[[nodiscard]] Returned to_message(const wire::Returned& returned);
/// Returns nothing for times that cannot be.
[[nodiscard]] std::optional<wire::Returned> returned_in(const Returned& message, Buffer unread);

[[nodiscard]] std::optional<wire::Interrupt> reason_in(const Interrupt& message);

}  // namespace dlog::ipc
