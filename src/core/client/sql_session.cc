#include "client/sql_session.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <utility>

#include "base/result.h"
#include "port/clock.h"
#include "port/close_after.h"
#include "protocol/messages/start_sql.h"

namespace dlog::client {

namespace {

constexpr std::size_t kReadBytes = 64 << 10;
/// The grace period for a broker to report that a statement has timed out.
constexpr Duration kLastWords = seconds(1);

/// Closes the connection at the deadline, unless it is destroyed before.
class Limit {
  public:
    Limit(port::Clock& clock, port::Connection& connection, Instant deadline) {
        if (deadline != kNever) close_.emplace(clock, connection, deadline - clock.now());
    }

  private:
    std::optional<port::CloseAfter> close_;
};

/// Opens a dedicated, authenticated connection, and switches it to the PostgreSQL protocol.
port::Task<Result<port::ConnectionPtr>> start_sql(Cluster* cluster, port::Endpoint broker,
                                                  Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const ConnectionPtr own,
                       co_await Connection::open(&cluster->ports(), std::move(broker),
                                                 cluster->config().connection));
    own->detach_after_response();
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await own->call(protocol::StartSqlRequest(), {.deadline = deadline}));
    if (answer->error_code != protocol::ErrorCode::kNone) {
        co_return unexpected(
            broker_error(answer->error_code, answer->error_message.value_or("StartSql")));
    }
    co_return own->take_stream();
}

}  // namespace

port::Task<Result<std::unique_ptr<SqlSession>>> SqlSession::open(
    Cluster* cluster, Instant deadline, Duration statement_timeout,
    std::optional<port::Endpoint> broker, std::string database) {
    if (!broker) {
        DLOG_CO_TRY_ASSIGN(broker, co_await cluster->any_address());
    }
    DLOG_CO_TRY_ASSIGN(port::ConnectionPtr stream, co_await start_sql(cluster, *broker, deadline));
    auto session = std::make_unique<SqlSession>(*cluster, std::move(stream), *std::move(broker));
    session->deadline_ = deadline;
    if (database.empty()) database = "dlog";
    DLOG_CO_TRY(co_await session->send(sql_startup("dlog", database, statement_timeout)));
    for (;;) {
        DLOG_CO_TRY_ASSIGN(const SqlMessage message, co_await session->next());
        if (std::holds_alternative<SqlReady>(message)) {
            if (statement_timeout.ns > 0) session->patience_ = statement_timeout + kLastWords;
            session->is_open_ = true;
            co_return session;
        }
        if (const auto* const failure = std::get_if<SqlFailure>(&message)) {
            std::string text = failure->message;
            for (const std::string& more : {failure->detail, failure->hint}) {
                if (!more.empty()) text += (text.ends_with('.') ? " " : "; ") + more;
            }
            co_return refused(std::move(text));
        }
    }
}

port::Task<Result<void>> SqlSession::ask(std::string text) {
    return send(sql_query(text));
}

port::Task<Result<void>> SqlSession::ask(std::string text,
                                         std::vector<std::optional<std::string>> values) {
    return send(sql_query(text, values));
}

port::Task<Result<void>> SqlSession::prepare(std::string name, std::string text) {
    return send(sql_prepare(name, text));
}

port::Task<Result<void>> SqlSession::execute_prepared(
    std::string name, std::vector<std::optional<std::string>> values) {
    return send(sql_run_prepared(name, values));
}

port::Task<Result<void>> SqlSession::copy_data(std::string_view bytes) {
    return send(sql_copy_data(bytes));
}

port::Task<Result<void>> SqlSession::copy_done() {
    return send(sql_copy_done());
}

port::Task<Result<void>> SqlSession::copy_fail(std::string_view reason) {
    return send(sql_copy_fail(reason));
}

void SqlSession::renew_deadline() {
    if (!is_open_) return;
    deadline_ = patience_.ns == 0 ? kNever : cluster_.ports().clock.now() + patience_;
}

Error SqlSession::broken(port::NetError error) const {
    if (cluster_.ports().clock.now() >= deadline_) {
        return {.kind = ErrorKind::kTimedOut, .detail = broker_.text()};
    }
    return {.kind = ErrorKind::kDisconnected,
            .detail = broker_.text() + " (" + std::string(port::net_error_name(error)) + ")"};
}

port::Task<Result<void>> SqlSession::send(Buffer bytes) {
    renew_deadline();
    const Limit limit(cluster_.ports().clock, *connection_, deadline_);
    std::vector<port::OutPart> parts;
    parts.emplace_back(std::move(bytes));
    const auto written = co_await connection_->write(std::move(parts));
    if (!written) co_return unexpected(broken(written.error()));
    co_return {};
}

port::Task<Result<SqlMessage>> SqlSession::next() {
    for (;;) {
        renew_deadline();
        DLOG_CO_TRY_ASSIGN(const ByteView whole, co_await read_message());
        const auto message = read_sql_message(whole[0], whole.subspan(kSqlHeadBytes));
        if (!message || (*message && !follow(**message))) {
            co_return unexpected(Error{.kind = ErrorKind::kBadResponse,
                                       .detail = "SQL: malformed message from " + broker_.text()});
        }
        if (!*message) continue;
        if (const auto* const key = std::get_if<SqlCancelKey>(&**message)) {
            cancel_key_ = key->bytes;
            continue;
        }
        co_return **message;
    }
}

bool SqlSession::follow(const SqlMessage& message) {
    if (const auto* const ready = std::get_if<SqlReady>(&message)) {
        is_in_transaction_ = ready->transaction != 'I';
    }
    if (const auto* const columns = std::get_if<SqlColumns>(&message)) {
        column_count_ = columns->columns.size();
    } else if (const auto* const row = std::get_if<SqlRow>(&message)) {
        return !column_count_ || row->values.size() == *column_count_;
    } else if (!std::holds_alternative<SqlNotice>(message)) {
        column_count_.reset();
    }
    return true;
}

/// Reads one whole message, which stays in `input_` until the next call.
port::Task<Result<ByteView>> SqlSession::read_message() {
    for (;;) {
        const ByteView there = ByteView(input_).subspan(handled_, filled_ - handled_);
        std::size_t wanted = kSqlHeadBytes;
        if (there.size() >= kSqlHeadBytes) {
            const auto body_size = sql_body_size(there);
            if (!body_size) {
                co_return unexpected(
                    Error{.kind = ErrorKind::kBadResponse,
                          .detail = "SQL: invalid message length from " + broker_.text()});
            }
            wanted += *body_size;
            if (there.size() >= wanted) {
                handled_ += wanted;
                co_return there.first(wanted);
            }
        }
        if (!there.empty()) std::memmove(input_.data(), there.data(), there.size());
        filled_ = there.size();
        handled_ = 0;
        input_.resize(std::max(input_.size(), std::max(wanted, filled_ + kReadBytes)));
        const Limit limit(cluster_.ports().clock, *connection_, deadline_);
        const auto read = co_await connection_->read(std::span(input_).subspan(filled_));
        if (!read) co_return unexpected(broken(read.error()));
        if (*read == 0) co_return unexpected(broken(port::NetError::kReset));
        filled_ += *read;
    }
}

port::Task<Result<void>> SqlSession::cancel(Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const port::ConnectionPtr stream,
                       co_await start_sql(&cluster_, broker_, deadline));
    const Limit limit(cluster_.ports().clock, *stream, deadline);
    std::vector<port::OutPart> parts;
    parts.emplace_back(sql_cancel(cancel_key_));
    const auto written = co_await stream->write(std::move(parts));
    if (!written) co_return unexpected(broken(written.error()));
    // The broker closes the connection once it has received the cancel request.
    std::uint8_t byte = 0;
    (void)co_await stream->read({&byte, 1});
    co_return {};
}

}  // namespace dlog::client
