#include "wire/ipc/session_messages.h"

#include <cstdint>
#include <utility>
#include <variant>

#include "base/bytes.h"

namespace dlog::ipc {

namespace {

// OpenStatement::format is a wire::RowFormat, kNoRows, or kSparql plus a wire::SparqlSyntax.
constexpr std::int8_t kNoRows = 15;
constexpr std::int8_t kSparql = 16;

/// Returns nullopt if `number` is outside the enum's range.
template <class Enum>
std::optional<Enum> value_of(std::int8_t number, Enum last) {
    if (number < 0 || number > static_cast<std::int8_t>(last)) return std::nullopt;
    return static_cast<Enum>(number);
}

/// Bounds durations that the node uses in arithmetic. A client's timeout is at most 24 days.
bool is_time(std::int64_t time_ms) {
    return time_ms >= 0 && time_ms <= INT32_MAX;
}

std::int8_t number_of(const wire::HttpStatement& statement) {
    if (const auto* const format = std::get_if<wire::RowFormat>(&statement.format)) {
        return static_cast<std::int8_t>(*format);
    }
    if (const auto* const format = std::get_if<wire::SparqlFormat>(&statement.format)) {
        return static_cast<std::int8_t>(kSparql + static_cast<std::int8_t>(format->format));
    }
    return kNoRows;
}

}  // namespace

OpenPostgres to_message(std::string user, const wire::PostgresClient& client) {
    OpenPostgres message;
    message.user = std::move(user);
    for (const auto& [name, value] : client.parameters) message.parameters.push_back({name, value});
    message.cancel_process = client.cancel_key.process;
    message.database = client.database;
    message.cancel_secret = client.cancel_key.secret;
    return message;
}

OpenStatement to_message(std::string user, const wire::HttpStatement& statement) {
    OpenStatement message;
    message.user = std::move(user);
    message.format = number_of(statement);
    message.database = statement.database;
    message.at_ms = statement.at.ms;
    message.uses_record_time = statement.uses_record_time;
    if (const auto* const format = std::get_if<wire::SparqlFormat>(&statement.format)) {
        message.variables = format->variables;
    }
    return message;
}

OpenRequest to_message(std::string user, const api::Request& request) {
    OpenRequest message;
    message.user = std::move(user);
    message.path = request.path;
    for (const auto& [name, value] : request.parameters)
        message.parameters.push_back({as_bytes(name), as_bytes(value)});
    message.now_ms = request.now.ms;
    return message;
}

api::Request request_in(const OpenRequest& message) {
    api::Request request{.path = message.path, .now = Timestamp{message.now_ms}};
    for (const auto& [name, value] : message.parameters)
        request.parameters.emplace_back(as_text(name), as_text(value));
    return request;
}

wire::PostgresClient client_in(const OpenPostgres& message) {
    wire::PostgresClient client;
    for (const auto& [name, value] : message.parameters)
        client.parameters.emplace_back(name, value);
    client.database = message.database;
    client.cancel_key = {.process = message.cancel_process, .secret = message.cancel_secret};
    return client;
}

std::optional<wire::HttpStatement> statement_in(const OpenStatement& message, std::string text) {
    wire::HttpStatement statement{.text = std::move(text),
                                  .format = wire::NoRows(),
                                  .at = Timestamp{message.at_ms},
                                  .uses_record_time = message.uses_record_time,
                                  .database = message.database};
    if (message.format == kNoRows) return statement;
    if (message.format >= kSparql) {
        const auto format = value_of(static_cast<std::int8_t>(message.format - kSparql),
                                     wire::SparqlSyntax::kNTriples);
        if (!format) return std::nullopt;
        statement.format = wire::SparqlFormat{.format = *format, .variables = message.variables};
        return statement;
    }
    const auto format = value_of(message.format, wire::RowFormat::kEvents);
    if (!format) return std::nullopt;
    statement.format = *format;
    return statement;
}

Piece to_message(const wire::Response& answer) {
    Piece message;
    message.next = static_cast<std::int8_t>(answer.next);
    message.is_in_transaction = answer.is_in_transaction;
    message.statement_timeout_ms = answer.statement_timeout.ms();
    message.idle_timeout_ms = answer.idle_timeout.ms();
    message.http_status = static_cast<std::int16_t>(answer.http_status);
    message.warnings = answer.warnings;
    if (answer.changed_rows) message.changed_rows = static_cast<std::int64_t>(*answer.changed_rows);
    if (!answer.pause) return message;
    message.pause_ms = answer.pause->least_ms;
    for (const contract::Pause::Watched& one : answer.pause->watched)
        message.watched.push_back({one.topic, one.ends});
    return message;
}

std::optional<wire::Response> answer_in(const Piece& message, Buffer bytes) {
    const auto next = value_of(message.next, wire::Next::kEnd);
    if (!next || !is_time(message.statement_timeout_ms) || !is_time(message.idle_timeout_ms))
        return std::nullopt;
    if (message.http_status < 200 || message.http_status > 599) return std::nullopt;
    wire::Response answer{.bytes = std::move(bytes),
                          .next = *next,
                          .is_in_transaction = message.is_in_transaction,
                          .statement_timeout = milliseconds(message.statement_timeout_ms),
                          .idle_timeout = milliseconds(message.idle_timeout_ms),
                          .http_status = message.http_status,
                          .warnings = message.warnings};
    if (message.changed_rows >= 0) {
        answer.changed_rows = static_cast<std::uint64_t>(message.changed_rows);
    }
    if (message.pause_ms < 0) return answer;
    if (answer.next != wire::Next::kOutput || !is_time(message.pause_ms)) return std::nullopt;
    answer.pause = contract::Pause{.least_ms = message.pause_ms};
    for (const auto& [topic, ends] : message.watched)
        answer.pause->watched.push_back({topic, ends});
    return answer;
}

Returned to_message(const wire::Returned& returned) {
    Returned message;
    message.is_answering = returned.is_answering;
    message.worked_ms = returned.worked.ms();
    message.statement_timeout_ms = returned.statement_timeout.ms();
    return message;
}

std::optional<wire::Returned> returned_in(const Returned& message, Buffer unread) {
    if (!is_time(message.worked_ms) || !is_time(message.statement_timeout_ms)) return std::nullopt;
    return wire::Returned{.unread = std::move(unread),
                          .is_answering = message.is_answering,
                          .worked = milliseconds(message.worked_ms),
                          .statement_timeout = milliseconds(message.statement_timeout_ms)};
}

std::optional<wire::Interrupt> reason_in(const Interrupt& message) {
    return value_of(message.reason, wire::Interrupt::kUnwanted);
}

}  // namespace dlog::ipc
