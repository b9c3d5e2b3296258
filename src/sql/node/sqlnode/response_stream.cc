#include "sqlnode/response_stream.h"

#include <algorithm>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

#include "base/sqlstate.h"
#include "base/text.h"

namespace dlog::sqlnode {

namespace {

int sql_error_status(const wire::Error& error) {
    if (error.sqlstate == sqlstate::kInsufficientPrivilege) return 403;
    if (error.sqlstate == sqlstate::kSnapshotTooOld) return 410;  // snapshot_too_old
    const std::string_view group = std::string_view(error.sqlstate).substr(0, 2);
    // These classes are node errors or operator intervention; all others are errors in the
    // statement.
    const bool is_ours = group == "XX" || group == "58" || group == "57" || group == "53";
    return is_ours ? 503 : 400;
}

std::string error_json(const wire::Error& error) {
    std::string text = "{\"error\":\"";
    append_json_text(text, error.message);
    text += "\",\"sqlstate\":\"" + error.sqlstate + "\"";
    if (!error.hint.empty()) {
        text += ",\"hint\":\"";
        append_json_text(text, error.hint);
        text += '"';
    }
    if (error.position > 0) text += ",\"position\":" + std::to_string(error.position);
    return text + "}\n";
}

}  // namespace

http::Response sql_error_response(const wire::Error& error) {
    return {.status = sql_error_status(error),
            .content_type = "application/json",
            .body = error_json(error)};
}

ResponseStream::ResponseStream(port::Spawn& home, std::unique_ptr<supervisor::Session> session,
                               std::shared_ptr<port::StopSignal> gone,
                               std::optional<wire::RowFormat> format)
    : home_(home), gone_(std::move(gone)), format_(format), session_(std::move(session)) {
    if (gone_->is_raised())
        notified();
    else
        gone_->add(*this);
}

void ResponseStream::notified() {
    session_->interrupt(wire::Interrupt::kUnwanted);
}

ResponseStream::~ResponseStream() {
    stop_listening();
    session_->interrupt(wire::Interrupt::kUnwanted);
    home_.spawn(close(std::move(session_)));
}

port::Task<void> ResponseStream::close(std::unique_ptr<supervisor::Session> session) {
    co_await session->close();
}

port::Task<wire::Result<void>> ResponseStream::begin() {
    answer_ = co_await session_->advance({});
    if (answer_.error) co_return std::unexpected(*answer_.error);
    co_return wire::Result<void>();
}

http::Response ResponseStream::response_of(std::unique_ptr<ResponseStream> stream,
                                           std::string_view content_type) {
    http::Response response{.content_type = std::string(content_type)};
    const std::string warnings = stream->answer_.warnings.substr(0, wire::kWarningBytesMax);
    for (const auto line : std::views::split(warnings, '\n')) {
        std::string text(line.begin(), line.end());
        // The engine is untrusted, and must not be able to add other header fields.
        std::ranges::replace_if(text, [](char c) { return c < ' ' || c > '~'; }, '?');
        if (!text.empty()) response.headers.emplace_back("DLog-Warning", std::move(text));
    }
    response.stream = std::move(stream);
    return response;
}

std::expected<bool, http::Response> parse_record_time(const std::string* parameter) {
    if (parameter == nullptr || *parameter == "false") return false;
    if (*parameter == "true") return true;
    return std::unexpected(http::say(400, "record_time must be true or false"));
}

port::Task<std::optional<Buffer>> ResponseStream::next() {
    if (answer_.bytes.empty() && answer_.next == wire::Next::kOutput) {
        answer_ = co_await session_->advance({});
    }
    const bool has_events = format_ == wire::RowFormat::kEvents;
    if (answer_.error && (has_events || format_ == wire::RowFormat::kRows)) {
        std::string line = error_json(*answer_.error);
        if (has_events) line = "event: error\ndata: " + line + '\n';
        answer_ = {};
        co_return Buffer::copy_of(as_bytes(line));
    }
    // An empty buffer aborts the response, so that a partial result does not look complete.
    if (answer_.error) co_return Buffer();
    if (answer_.bytes.empty()) co_return std::nullopt;
    co_return std::exchange(answer_.bytes, {});
}

port::Task<std::expected<std::unique_ptr<ResponseStream>, http::Response>> run_statement(
    supervisor::Service* service, port::Spawn* home, access::Caller caller,
    wire::HttpStatement statement, std::shared_ptr<port::StopSignal> gone) {
    const auto* const format = std::get_if<wire::RowFormat>(&statement.format);
    const auto rows = format == nullptr ? std::nullopt : std::optional(*format);
    auto session = co_await service->connect(*home, std::move(caller), std::move(statement));
    if (!session) co_return std::unexpected(sql_error_response(session.error()));
    auto stream =
        std::make_unique<ResponseStream>(*home, *std::move(session), std::move(gone), rows);
    const auto begun = co_await stream->begin();
    if (!begun) co_return std::unexpected(sql_error_response(begun.error()));
    co_return stream;
}

}  // namespace dlog::sqlnode
