#include "backend/conversation.h"

#include <algorithm>
#include <atomic>
#include <functional>
#include <optional>
#include <utility>
#include <variant>

#include "backend/api_conversation.h"
#include "backend/backend.h"
#include "backend/body_writer.h"
#include "backend/http_handlers.h"
#include "backend/node_statements.h"
#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/time_text.h"
#include "contract/notice_collector.h"
#include "wire/api/failure.h"
#include "wire/output.h"

namespace dlog::backend {

namespace {

class PostgresConversation final : public Conversation {
  public:
    PostgresConversation(wire::PostgresClient client, contract::Log* log)
        : client_(std::move(client)), backend_(log) {}

    wire::Response advance(contract::Session& session, Buffer input) override {
        backend_.set_timed_out(false);
        const Buffer saved = is_greeted_ ? Buffer() : std::exchange(input, {});
        if (!input.empty()) {
            DLOG_ASSERT(is_greeted_ && unread_.empty(), unread_.size());
            input_ = std::move(input);
            unread_ = input_.view();
        }
        wire::Output output;
        const wire::Next next = std::exchange(is_greeted_, true)
                                    ? backend_.advance(session, unread_, output)
                                    : backend_.greet(session, client_, output);
        if (!saved.empty() && !backend_.restore(session, saved.view())) return {};
        // Free the buffer so that an idle session does not retain a large message.
        if (unread_.empty()) input_ = {};
        const bool is_in_transaction = session.transaction() != contract::TransactionState::kNone;
        is_idle_ = next == wire::Next::kInput && wire::ends_ready(output.view());
        return {.bytes = output.take(),
                .next = next,
                .is_in_transaction = is_in_transaction,
                .statement_timeout = backend_.next_time_limit(),
                .idle_timeout = is_idle_ ? backend_.idle_timeout(is_in_transaction) : Duration(),
                .pause = next == wire::Next::kOutput ? backend_.take_pause() : std::nullopt};
    }
    void interrupted(wire::Interrupt reason) override {
        if (reason == wire::Interrupt::kTimedOut) backend_.set_timed_out(true);
        if (reason == wire::Interrupt::kUnwanted) backend_.stop();
    }
    Buffer save(contract::Session& session) override {
        return is_idle_ ? backend_.save(session) : Buffer();
    }
    void close(contract::Session& session) override { backend_.close(session); }
    std::vector<std::string> take_denials() override { return backend_.take_denials(); }

  private:
    const wire::PostgresClient client_;
    Backend backend_;
    bool is_greeted_ = false;
    bool is_idle_ = false;
    Buffer input_;
    ByteView unread_;  ///< the unconsumed suffix of `input_`
};

/// Returns the file format if the engine encodes the rows, or nullopt if this module does.
std::optional<contract::FileFormat> file_format_of(const wire::HttpStatement& statement) {
    const auto* const format = std::get_if<wire::RowFormat>(&statement.format);
    if (format == nullptr) return std::nullopt;
    if (*format == wire::RowFormat::kParquet) return contract::FileFormat::kParquet;
    if (*format == wire::RowFormat::kArrow) return contract::FileFormat::kArrow;
    return std::nullopt;
}

std::unique_ptr<BodyWriter> writer_for(const wire::HttpStatement& statement,
                                       const HttpHandlers* http) {
    if (const auto* const format = std::get_if<wire::RowFormat>(&statement.format)) {
        return make_row_writer(*format);
    }
    const auto* const format = std::get_if<wire::SparqlFormat>(&statement.format);
    if (format == nullptr || http == nullptr || http->make_sparql_writer == nullptr) return nullptr;
    return http->make_sparql_writer(*format);
}

contract::Result<void> run_setting(contract::Session& session, const std::string& text) {
    DLOG_TRY_ASSIGN(const auto statement, session.prepare(text));
    DLOG_TRY_ASSIGN(const auto rows, statement->run({}));
    DLOG_TRY(rows->next());
    return {};
}

/// Enables time travel: the session reads all tables as of `time` from now on.
contract::Result<void> set_time_travel(contract::Session& session, Timestamp time) {
    // The whole millisecond counts, so a time that was taken after a commit includes it.
    std::string text = utc_text(time);
    text.insert(text.size() - 1, "999");
    return run_setting(session, "SET as_of = '" + text + "'");
}

class HttpConversation final : public Conversation {
  public:
    HttpConversation(wire::HttpStatement statement, const HttpHandlers* http)
        : request_(std::move(statement)), writer_(writer_for(request_, http)) {}

    wire::Response advance(contract::Session& session, Buffer input) override {
        DLOG_ASSERT(input.empty() && !has_ended_, input.size());
        const bool is_first = rows_ == nullptr;
        contract::Result<wire::Response> answer = next_piece(session);
        if (!answer) answer = wire::Response{.error = std::move(answer).error()};
        has_ended_ = answer->next == wire::Next::kEnd;
        if (has_ended_) close(session);
        if (is_first) answer->warnings = take_warnings();
        return *std::move(answer);
    }
    void interrupted(wire::Interrupt reason) override {
        if (reason == wire::Interrupt::kUnwanted) is_unwanted_ = true;
    }
    void close(contract::Session& session) override {
        rows_.reset();
        statement_.reset();
        if (writer_ != nullptr) session.set_client(nullptr);
    }

  private:
    std::string take_warnings() {
        std::string lines;
        for (const contract::Error& warning : warnings_.take())
            lines += warning.message + ". " + warning.hint + '\n';
        lines.resize(std::min(lines.size(), wire::kWarningBytesMax));
        return lines;
    }

    contract::Result<void> run(contract::Session& session) {
        // The client may have disconnected while the statement was queued.
        if (is_unwanted_)
            return contract::fail(sqlstate::kQueryCanceled, "the client disconnected");
        if (writer_ == nullptr && std::holds_alternative<wire::SparqlFormat>(request_.format))
            return contract::fail(sqlstate::kFeatureNotSupported,
                                  "SPARQL requires the graphs feature, which this build lacks");
        if (writer_ != nullptr) session.set_client(&warnings_);
        if (request_.uses_record_time)
            DLOG_TRY(run_setting(session, "SET time_travel_by = record_time"));
        if (request_.at != kNoTimestamp) DLOG_TRY(set_time_travel(session, request_.at));
        NodeStatements::begin_statement(session, request_.text);
        DLOG_TRY_ASSIGN(statement_, session.prepare(std::exchange(request_.text, {})));
        const auto file = file_format_of(request_);
        DLOG_TRY_ASSIGN(rows_, file ? statement_->run_as_file(*file, {}) : statement_->run({}));
        return {};
    }

    /// Most statements fail before their first row, while the HTTP status can still report the
    /// error.
    contract::Result<wire::Response> next_piece(contract::Session& session) {
        wire::Output output;
        const bool is_first = rows_ == nullptr;
        if (is_first) DLOG_TRY(run(session));
        if (writer_ == nullptr) return count_changes();
        if (is_first) writer_->begin(statement_->columns(), output);
        bool has_more = false;
        do {
            DLOG_TRY_ASSIGN(const contract::Chunk* const rows, rows_->next());
            has_more = writer_->add(rows, output);
            if (has_more && rows->row_count == 0 && rows_->pause() != nullptr) {
                return wire::Response{
                    .bytes = output.take(), .next = wire::Next::kOutput, .pause = *rows_->pause()};
            }
        } while (has_more && output.empty());
        if (!has_more && !is_first) writer_->warn(take_warnings());
        if (!has_more) writer_->end(statement_->tag(), rows_->affected(), output);
        return wire::Response{.bytes = output.take(),
                              .next = has_more ? wire::Next::kOutput : wire::Next::kEnd};
    }

    contract::Result<wire::Response> count_changes() {
        DLOG_TRY(rows_->next());
        if (!statement_->columns().empty()) return wire::Response();
        return wire::Response{.changed_rows = rows_->affected()};
    }

    wire::HttpStatement request_;
    const std::unique_ptr<BodyWriter> writer_;  ///< null for `wire::NoRows`
    contract::NoticeCollector warnings_;
    std::unique_ptr<contract::Statement> statement_;
    std::unique_ptr<contract::Rows> rows_;
    bool has_ended_ = false;
    std::atomic<bool> is_unwanted_ = false;
};

api::Response reject_api(const api::Request& request, api::Source& /*source*/) {
    return api::rejection(request.path, 501,
                          "this API requires the telemetry feature, which this build lacks");
}

}  // namespace

std::unique_ptr<Conversation> make_conversation(wire::SessionKind kind, const HttpHandlers* http,
                                                contract::Log* log) {
    if (auto* const asked = std::get_if<wire::ApiRequest>(&kind)) {
        DLOG_ASSERT(http != nullptr && log != nullptr);
        if (!http->answer_api) return make_api_conversation(std::move(asked->request), reject_api);
        return make_api_conversation(std::move(asked->request),
                                     std::bind_front(std::cref(http->answer_api), std::ref(*log)));
    }
    if (auto* const client = std::get_if<wire::PostgresClient>(&kind)) {
        return std::make_unique<PostgresConversation>(std::move(*client), log);
    }
    return std::make_unique<HttpConversation>(std::move(std::get<wire::HttpStatement>(kind)), http);
}

}  // namespace dlog::backend
