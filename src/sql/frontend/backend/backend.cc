#include "backend/backend.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "backend/responses.h"
#include "backend/values.h"
#include "base/result.h"
#include "base/sql_lexer.h"
#include "base/sqlstate.h"
#include "base/utf8.h"
#include "statements/names/names.h"
#include "wire/report.h"

namespace dlog::backend {

namespace from_client = wire::from_client;
using contract::TransactionState;

namespace {

std::pair<std::string, std::string> split_table_name(contract::Log* log, std::string_view topic) {
    const names::Name name = names::name_of(topic, [&](const std::string& prefix) {
        if (log == nullptr) return false;
        if (prefix == names::database_topic(log->database())) return true;
        const contract::TopicPtr found = log->find(prefix).value_or(nullptr);
        return found != nullptr && !found->object.empty();
    });
    return {name.schema, name.object};
}

std::string_view name_of(char type) {
    switch (type) {
        case from_client::kQuery:
            return "Query";
        case from_client::kParse:
            return "Parse";
        case from_client::kBind:
            return "Bind";
        case from_client::kDescribe:
            return "Describe";
        case from_client::kExecute:
            return "Execute";
        case from_client::kClose:
            return "Close";
        default:
            return "CopyFail";
    }
}

contract::Error missing(std::string_view sqlstate, std::string_view what, std::string_view name) {
    return {.sqlstate = std::string(sqlstate),
            .message = std::string(what) + " \"" + std::string(name) + "\" does not exist"};
}

/// Returns the parsed message, or converts a parse failure to a protocol violation error.
template <class T>
contract::Result<T> checked(char type, wire::Parsed<T> parsed) {
    if (parsed) return *std::move(parsed);
    return unexpected(wire::protocol_violation(name_of(type), parsed.error()));
}

bool has_format_for_each(const std::vector<bool>& formats, std::size_t count) {
    return formats.size() <= 1 || formats.size() == count;
}

/// The shortest timeout that the node is given while a statement streams its rows. `advance` ends
/// an overdue statement itself, and the node's interrupt must not cancel the rollback that follows.
constexpr Duration kTimeLimitMin = milliseconds(100);
/// Statements that begin within this time share the node's timer, which saves round trips.
constexpr Duration kSharedTimerSpan = milliseconds(10);

Instant steady_now() {
    const std::chrono::nanoseconds time = std::chrono::steady_clock::now().time_since_epoch();
    return Instant{time.count()};
}

}  // namespace

std::optional<Duration> Backend::streaming_time_left() {
    if (running_ == nullptr && copy_in_ == nullptr) return std::nullopt;
    const Duration timeout = client_.statement_timeout();
    if (timeout.ns == 0) return std::nullopt;
    // Do not time out a write that may already have committed and is only sending its RETURNING
    // rows. The error would wrongly imply a rollback.
    if (running_ != nullptr && session_->transaction() == TransactionState::kNone) {
        for (const std::string_view change : {"INSERT", "UPDATE", "DELETE", "MERGE"}) {
            if (running_->prepared->statement->tag().starts_with(change)) return std::nullopt;
        }
    }
    return timeout - (steady_now() - statement_began_);
}

Duration Backend::next_time_limit() {
    const auto left = streaming_time_left();
    time_limit_ = left ? std::max(*left, kTimeLimitMin) : client_.statement_timeout();
    return time_limit_;
}

bool Backend::needs_new_time_limit(const wire::Output& output) {
    if (output.empty()) return false;
    const Duration timeout = client_.statement_timeout();
    return timeout != time_limit_ ||
           (timeout.ns > 0 && steady_now() - advance_began_ > kSharedTimerSpan);
}

wire::Next Backend::greet(contract::Session& session, const wire::PostgresClient& client,
                          wire::Output& output) {
    Turn turn{.session = session, .output = output};
    session.set_client(&client_);
    Done begun =
        client_.start(wire::StartupParameters(client.parameters.begin(), client.parameters.end()),
                      client.cancel_key.process);
    if (!begun) {
        end_because(turn, std::move(begun).error());
        return wire::Next::kEnd;
    }
    client_.report(output);
    output.begin('K');
    output.number(client.cancel_key.process);
    output.number(client.cancel_key.secret);
    output.end();
    (void)node_.rest(session);
    write_ready(output, TransactionState::kNone);
    return wire::Next::kInput;
}

wire::Next Backend::advance(contract::Session& session, ByteView& input, wire::Output& output) {
    Turn turn{.session = session, .output = output};
    session_ = &session;
    advance_began_ = steady_now();
    if (const auto left = streaming_time_left(); left && left->ns <= 0) {
        fail(turn, {.sqlstate = sqlstate::kQueryCanceled,
                    .message = "canceling statement due to statement timeout"});
    }
    bool is_flushed = false;
    while (!has_ended_ && !is_stopped_) {
        if (pause_ || output.size() >= kOutputBytesMax) return wire::Next::kOutput;
        if (running_ != nullptr) {
            if (Done sent = send_rows(turn); !sent) fail(turn, std::move(sent).error());
            continue;
        }
        if (is_in_query_ && copy_in_ == nullptr) {
            if (query_statements_.empty()) {
                is_in_query_ = false;
                sync(turn);
            } else if (needs_new_time_limit(output)) {
                return wire::Next::kOutput;
            } else if (Done begun = begin_next_statement(turn); !begun) {
                fail(turn, std::move(begun).error());
            }
            continue;
        }
        const auto message = wire::first_message(input);
        if (!message) {
            end_because(turn, wire::protocol_violation("message header", message.error()));
            break;
        }
        if (!*message) return wire::Next::kInput;
        // Flush first, so that a pipelining client's response does not wait for its next statement.
        const bool is_due = !output.empty() && (is_flushed || wire::ends_ready(output.view()));
        if (is_due && (*message)->type != from_client::kTerminate) return wire::Next::kOutput;
        const bool executes = (*message)->type == from_client::kExecute;
        if (executes && needs_new_time_limit(output)) return wire::Next::kOutput;
        is_flushed = (*message)->type == from_client::kFlush;
        input = input.subspan(wire::kHeadBytes + (*message)->body.size());
        if (executes) has_more_statements_ = may_execute_more(input);
        step(turn, **message);
    }
    return wire::Next::kEnd;
}

void Backend::close(contract::Session& session) {
    session_ = &session;
    if (copy_in_ != nullptr) copy_in_->give_up(session);
    copy_in_.reset();
    running_.reset();
    portals_.clear();
    statements_.clear();
    session.set_client(nullptr);
}

void Backend::step(Turn& turn, const wire::Message& message) {
    if (message.type == from_client::kTerminate) {
        has_ended_ = true;
        return;
    }
    const bool is_sync = message.type == from_client::kSync;
    if (is_skipping_ && !is_sync) return;
    if (is_sync && copy_in_ == nullptr) {
        is_skipping_ = false;
        sync(turn);
        return;
    }
    if (Done done = handle(turn, message); !done) fail(turn, std::move(done).error());
}

Backend::Done Backend::handle(Turn& turn, const wire::Message& message) {
    if (copy_in_ != nullptr) return handle_copy(turn, message);
    DLOG_TRY(follow_settings());
    switch (message.type) {
        case from_client::kQuery:
            return handle_query(message.body);
        case from_client::kParse:
            return handle_parse(turn, message.body);
        case from_client::kBind:
            return handle_bind(turn, message.body);
        case from_client::kDescribe:
            return handle_describe(turn, message.body);
        case from_client::kExecute:
            return handle_execute(turn, message.body);
        case from_client::kClose:
            return handle_close(turn, message.body);
        case from_client::kFlush:
        case from_client::kCopyData:
        case from_client::kCopyDone:
        case from_client::kCopyFail:
            // Ignore the remaining messages of a failed COPY.
            return {};
        case from_client::kFunctionCall:
            // Like a simple query, a function call is followed by ReadyForQuery.
            is_in_query_ = true;
            return contract::fail(sqlstate::kFeatureNotSupported,
                                  "fast-path function calls are not supported",
                                  "Call the function in a SELECT.");
        default:
            end_because(turn, wire::protocol_violation("its type", "it does not belong here"));
            return {};
    }
}

void Backend::sync(Turn& turn) {
    Done committed = commit_implicitly(turn);
    if (committed) committed = node_.rest(turn.session);
    if (!committed) {
        fail(turn, std::move(committed).error());
        is_skipping_ = false;
        if (has_ended_) return;
        (void)node_.rest(turn.session);
    }
    if (turn.session.transaction() == TransactionState::kNone) end_transaction(true);
    client_.report(turn.output);
    write_ready(turn.output, turn.session.transaction());
}

void Backend::fail(Turn& turn, contract::Error error) {
    if (copy_in_ != nullptr) copy_in_->give_up(turn.session);
    copy_in_.reset();
    if (running_ != nullptr) running_->is_done = true;
    running_.reset();
    query_statements_.clear();
    if (is_implicit_ && turn.session.transaction() != TransactionState::kNone) {
        (void)run_quietly(turn, "ROLLBACK");
    }
    if (turn.session.transaction() == TransactionState::kNone) end_transaction(false);
    // Every error aborts the transaction, even one that the engine did not see.
    if (turn.session.transaction() == TransactionState::kOpen) {
        detach_rows();
        turn.session.note_failure();
    }
    if (error.sqlstate == sqlstate::kInsufficientPrivilege) denials_.push_back(error.message);
    node_.fail(turn.session);
    // The session can run no more statements, so a pool must not hand it out again.
    if (error.sqlstate == sqlstate::kAdminShutdown) return end_because(turn, std::move(error));
    if (has_timed_out_ && error.sqlstate == sqlstate::kQueryCanceled) {
        error.message = "canceling statement due to statement timeout";
    }
    client_.report(turn.output);
    wire::write_report(turn.output, wire::Severity::kError, error, client_.style().encoding,
                       std::bind_front(split_table_name, log_));
    is_skipping_ = !is_in_query_;
}

void Backend::end_because(Turn& turn, contract::Error error) {
    wire::write_report(turn.output, wire::Severity::kFatal, error);
    has_ended_ = true;
}

Backend::Done Backend::handle_query(ByteView body) {
    is_in_query_ = true;
    DLOG_TRY_ASSIGN(const std::string_view text,
                    checked(from_client::kQuery, wire::parse_text(body)));
    // As in PostgreSQL, a simple query destroys the unnamed statement and portal.
    statements_.erase("");
    portals_.erase("");
    DLOG_TRY_ASSIGN(query_, to_utf8(client_.style().encoding, text));
    const std::vector<std::string_view> statements = split_statements(query_);
    query_statements_.assign(statements.begin(), statements.end());
    if (query_statements_.empty()) query_statements_.emplace_back();
    return {};
}

Backend::Done Backend::begin_next_statement(Turn& turn) {
    const std::string_view text = query_statements_.front();
    query_statements_.pop_front();
    has_more_statements_ = !query_statements_.empty();
    DLOG_TRY(follow_settings());
    statement_began_ = steady_now();
    NodeStatements::begin_statement(turn.session, text);
    auto prepared = prepare(turn, text, {});
    if (!prepared) {
        if (prepared.error().position > 0) {
            prepared.error().position += count_characters(
                {query_.data(), static_cast<std::size_t>(text.data() - query_.data())});
        }
        return unexpected(std::move(prepared).error());
    }
    if (!(*prepared)->parameters.empty()) {
        return contract::fail(sqlstate::kUndefinedParameter, "there is no parameter $1");
    }
    auto portal = std::make_shared<Portal>();
    portal->prepared = *std::move(prepared);
    const Prepared& what = *portal->prepared;
    if (what.has_binary_rows) portal->formats = {true};
    if (!what.columns().empty()) {
        write_row_description(turn.output, what.columns(), portal->formats,
                              client_.style().encoding);
    }
    return start(turn, std::move(portal), 0);
}

std::size_t Backend::held_bytes() const {
    std::size_t bytes = 0;
    for (const auto& [name, prepared] : statements_)
        bytes += name.size() + prepared->text.size() + prepared->command.size();
    for (const auto& [name, portal] : portals_) {
        bytes += name.size();
        for (const auto& value : portal->values) bytes += value ? value->size() : 0;
    }
    return bytes;
}

std::vector<contract::HeldStatement> Backend::list_held(bool wants_cursors) const {
    std::vector<contract::HeldStatement> all;
    const auto add = [&](const std::string& name, const Prepared& prepared, CursorOptions cursor) {
        if (name.empty()) return;
        all.push_back({.name = name,
                       .text = prepared.command.empty() ? prepared.text : prepared.command,
                       .made_us = prepared.made_us,
                       .parameters = prepared.parameters,
                       .is_from_sql = !prepared.command.empty(),
                       .is_holdable = cursor.is_held,
                       .is_binary = cursor.is_binary,
                       .is_scrollable = cursor.is_scrollable});
    };
    if (wants_cursors) {
        for (const auto& [name, portal] : portals_) add(name, *portal->prepared, portal->cursor);
    } else {
        for (const auto& [name, prepared] : statements_) add(name, *prepared, {});
    }
    return all;
}

Backend::Done Backend::expect_no_failure() const {
    if (session_->transaction() != TransactionState::kFailed) return {};
    return contract::fail(
        sqlstate::kInFailedSqlTransaction,
        "current transaction is aborted, commands ignored until end of transaction block");
}

Backend::Done Backend::check_new_portal(std::string_view name, std::size_t value_bytes) const {
    if (portals_.contains(name)) {
        return contract::fail(sqlstate::kDuplicateCursor,
                              "cursor \"" + std::string(name) + "\" already exists");
    }
    if (portals_.size() >= kStatementsMax || held_bytes() + value_bytes > kHeldBytesMax) {
        return contract::fail(sqlstate::kProgramLimitExceeded,
                              "this session has too many open portals");
    }
    return {};
}

Backend::Done Backend::check_new_statement(std::string_view name, std::size_t text_bytes) const {
    if (statements_.contains(name)) {
        return contract::fail(sqlstate::kDuplicatePreparedStatement,
                              "prepared statement \"" + std::string(name) + "\" already exists");
    }
    if (statements_.size() >= kStatementsMax || held_bytes() + text_bytes > kHeldBytesMax) {
        return contract::fail(sqlstate::kProgramLimitExceeded,
                              "this session has too many prepared statements",
                              "Release unused ones with DEALLOCATE ALL.");
    }
    return {};
}

Backend::Done Backend::handle_parse(Turn& turn, ByteView body) {
    DLOG_TRY_ASSIGN(const wire::Parse parse, checked(from_client::kParse, wire::parse_parse(body)));
    if (parse.name.empty()) statements_.erase("");
    DLOG_TRY(check_new_statement(parse.name, parse.text.size()));
    DLOG_TRY_ASSIGN(const std::string text, to_utf8(client_.style().encoding, parse.text));
    const std::vector<std::string_view> texts = split_statements(text);
    if (texts.size() > 1) {
        return contract::fail(sqlstate::kSyntaxError,
                              "cannot insert multiple commands into a prepared statement");
    }
    DLOG_TRY_ASSIGN(PreparedPtr prepared,
                    prepare(turn, texts.empty() ? std::string_view() : texts[0], parse.types));
    statements_.insert_or_assign(std::string(parse.name), std::move(prepared));
    write_bare(turn.output, kParseComplete);
    return {};
}

Backend::Done Backend::handle_bind(Turn& turn, ByteView body) {
    DLOG_TRY_ASSIGN(const wire::Bind bind, checked(from_client::kBind, wire::parse_bind(body)));
    DLOG_TRY_ASSIGN(const PreparedPtr found, find_statement(turn, bind.statement));
    const Prepared& prepared = *found;
    const std::size_t count = prepared.parameters.size();
    if (bind.values.size() != count || !has_format_for_each(bind.parameter_formats, count)) {
        return contract::fail(sqlstate::kProtocolViolation,
                              "bind message supplies " + std::to_string(bind.values.size()) +
                                  " parameters, but prepared statement \"" +
                                  std::string(bind.statement) + "\" requires " +
                                  std::to_string(count));
    }
    const std::size_t columns =
        prepared.statement == nullptr ? 0 : prepared.statement->columns().size();
    if (!has_format_for_each(bind.result_formats, columns)) {
        return unexpected(wire::protocol_violation("Bind", "wrong number of result formats"));
    }
    if (bind.portal.empty()) portals_.erase("");
    DLOG_TRY(check_new_portal(bind.portal, body.size()));
    auto portal = std::make_shared<Portal>();
    portal->prepared = found;
    portal->formats = bind.result_formats;
    portal->values.reserve(count);
    const pgtypes::Encoding encoding = client_.style().encoding;
    for (std::size_t at = 0; at < count; ++at) {
        auto& text = portal->values.emplace_back();
        const auto& value = bind.values[at];
        if (!value) continue;
        DLOG_TRY_ASSIGN(text, is_binary(bind.parameter_formats, at)
                                  ? text_of_binary(prepared.parameters[at], *value, encoding)
                                  : to_utf8(encoding, *value));
    }
    // The client may have declared more parameters than the statement uses.
    portal->values.resize(
        std::min(count, prepared.statement ? prepared.statement->parameters().size() : 0));
    portals_.insert_or_assign(std::string(bind.portal), std::move(portal));
    write_bare(turn.output, kBindComplete);
    return {};
}

Backend::Done Backend::handle_describe(Turn& turn, ByteView body) {
    DLOG_TRY_ASSIGN(const wire::Target target,
                    checked(from_client::kDescribe, wire::parse_target(body)));
    const Prepared* prepared = nullptr;
    std::vector<bool> formats;
    if (target.is_portal) {
        const auto found = portals_.find(target.name);
        if (found == portals_.end())
            return unexpected(missing(sqlstate::kInvalidCursorName, "portal", target.name));
        prepared = found->second->prepared.get();
        formats = found->second->formats;
    } else {
        DLOG_TRY_ASSIGN(const PreparedPtr found, find_statement(turn, target.name));
        prepared = found.get();
        write_parameter_description(turn.output, prepared->parameters);
    }
    if (prepared->columns().empty()) {
        write_bare(turn.output, kNoData);
    } else {
        write_row_description(turn.output, prepared->columns(), formats, client_.style().encoding);
    }
    return {};
}

Backend::Done Backend::handle_execute(Turn& turn, ByteView body) {
    DLOG_TRY_ASSIGN(const wire::Execute execute,
                    checked(from_client::kExecute, wire::parse_execute(body)));
    const auto found = portals_.find(execute.portal);
    if (found == portals_.end())
        return unexpected(missing(sqlstate::kInvalidCursorName, "portal", execute.portal));
    statement_began_ = steady_now();
    NodeStatements::begin_statement(turn.session, found->second->prepared->text);
    return start(turn, found->second, execute.row_count_max);
}

Backend::Done Backend::handle_close(Turn& turn, ByteView body) {
    DLOG_TRY_ASSIGN(const wire::Target target,
                    checked(from_client::kClose, wire::parse_target(body)));
    if (target.is_portal) {
        if (const auto found = portals_.find(target.name); found != portals_.end()) {
            portals_.erase(found);
        }
    } else if (const auto found = statements_.find(target.name); found != statements_.end()) {
        std::erase_if(portals_,
                      [&](const auto& entry) { return entry.second->prepared == found->second; });
        statements_.erase(found);
    }
    write_bare(turn.output, kCloseComplete);
    return {};
}

/// Starts sending the portal's next rows, or all rows if `row_count_max` is 0.
Backend::Done Backend::start(Turn& turn, PortalPtr portal, std::uint32_t row_count_max) {
    const Prepared& prepared = *portal->prepared;
    if (prepared.statement == nullptr && !prepared.copy) {
        write_bare(turn.output, kEmptyQuery);
        return {};
    }
    DLOG_TRY(begin_implicitly(turn, prepared));
    if (prepared.copy && prepared.copy->is_from_client) {
        const CopyFormat& format = prepared.copy->format;
        detach_rows();
        DLOG_TRY_ASSIGN(copy_in_,
                        CopyWriter::begin(turn.session, *prepared.copy, client_.style().encoding));
        write_copy_response(turn.output, 'G', copy_in_->column_count(),
                            format.is_binary || format.file);
        return {};
    }
    portal->sent = 0;
    if (portal->rows == nullptr && !portal->is_done) DLOG_TRY(open_rows(turn, *portal));
    running_ = std::move(portal);
    left_ = row_count_max == 0 ? UINT64_MAX : row_count_max;
    return {};
}

Backend::Done Backend::open_rows(Turn& turn, Portal& portal) {
    const Prepared& prepared = *portal.prepared;
    if (prepared.fetch) return open_fetch(portal);
    if (!prepared.copy) return run_query(portal);
    const CopyFormat& format = prepared.copy->format;
    if (format.file) {
        detach_rows();
        DLOG_TRY_ASSIGN(auto rows, prepared.statement->run_as_file(*format.file, portal.values));
        portal.rows =
            std::make_shared<ResultRows>(std::move(rows), std::span(&contract::kFileColumn, 1));
        live_ = portal.rows;
        write_copy_response(turn.output, 'H', 1, true);
        return {};
    }
    DLOG_TRY(run_query(portal));
    const std::span columns = prepared.statement->columns();
    portal.formats = {format.is_binary};
    write_copy_response(turn.output, 'H', columns.size(), format.is_binary);
    if (format.has_header) write_copy_header(turn.output, columns, format, client_.style());
    return {};
}

Backend::Done Backend::run_query(Portal& portal) {
    const Prepared& prepared = *portal.prepared;
    if (!prepared.is_local) detach_rows();
    DLOG_TRY_ASSIGN(auto rows, prepared.statement->run(portal.values));
    portal.rows = std::make_shared<ResultRows>(std::move(rows), prepared.statement->columns());
    if (!prepared.is_local) live_ = portal.rows;
    return {};
}

void Backend::detach_rows() {
    if (const auto live = live_.lock()) live->detach();
    live_.reset();
}

Backend::Done Backend::send_rows(Turn& turn) {
    Portal& portal = *running_;
    while (turn.output.size() < kOutputBytesMax) {
        if (portal.is_done || portal.left == 0) {
            const Prepared& prepared = *portal.prepared;
            DLOG_TRY(node_.end_statement(turn.session, prepared.statement->tag(), prepared.text));
            complete(turn, portal);
            return {};
        }
        if (left_ == 0) {
            running_.reset();
            write_bare(turn.output, kPortalSuspended);
            return {};
        }
        if (portal.is_backward) {
            const std::int64_t position = portal.rows->position();
            DLOG_TRY(portal.rows->move_to(std::max<std::int64_t>(position - 2, 0)));
            portal.is_done = position < 2;
            if (portal.is_done) continue;
        }
        DLOG_TRY_ASSIGN(const bool has_row, portal.rows->has_row());
        // FETCH ALL returns the rows available so far. A FETCH with a count must wait, because a
        // short result would signal the end.
        const auto& fetch = portal.prepared->fetch;
        const bool has_fetched = fetch && fetch->count == Fetch::kCountMax && portal.sent > 0;
        if (!has_row && portal.rows->pause() != nullptr && !has_fetched) {
            pause_ = *portal.rows->pause();
            return {};
        }
        if (!has_row) {
            portal.is_done = true;
            continue;
        }
        DLOG_TRY(send_row(turn.output, portal));
        portal.rows->step();
        ++portal.sent;
        --portal.left;
        --left_;
    }
    return {};
}

Backend::Done Backend::send_row(wire::Output& output, const Portal& portal) {
    const Prepared& prepared = *portal.prepared;
    if (prepared.fetch && prepared.fetch->is_move) return {};
    const std::span columns = prepared.statement->columns();
    const contract::Chunk& chunk = portal.rows->chunk();
    const std::size_t row = portal.rows->row();
    const CopyFormat* const copy = prepared.copy ? &prepared.copy->format : nullptr;
    const std::size_t start = output.size();
    output.begin(copy != nullptr ? 'd' : 'D');
    Done written;
    if (copy != nullptr && copy->file) {
        output.text(chunk.columns[0].at<std::string_view>(row));
    } else if (copy != nullptr && !copy->is_binary) {
        written =
            write_copy_row(output, columns, {chunk, row}, *copy, client_.style(), copy_scratch_);
    } else {
        // Drivers expect the binary COPY header in the same CopyData message as the first row.
        if (copy != nullptr && portal.rows->position() == 0) output.text(kBinaryCopyHead);
        written = append_row(output, columns, chunk, row, portal.formats, client_.style());
    }
    if (written) output.end();
    if (!written) output.cut(start);
    return written;
}

void Backend::complete(Turn& turn, Portal& portal) {
    const Prepared& prepared = *portal.prepared;
    if (prepared.copy && prepared.copy->format.is_binary && portal.rows != nullptr) {
        turn.output.begin('d');
        if (portal.rows->position() <= 1) turn.output.text(kBinaryCopyHead);
        turn.output.text(kBinaryCopyEnd);
        turn.output.end();
    }
    if (prepared.copy) write_bare(turn.output, kCopyDone);
    const bool is_file = prepared.copy && prepared.copy->format.file;
    const bool sends_rows = !is_file && !prepared.statement->columns().empty();
    const std::uint64_t count =
        sends_rows || portal.rows == nullptr ? portal.sent : portal.rows->affected();
    std::string_view tag = prepared.statement->tag();
    if (prepared.copy) tag = "COPY";
    if (prepared.fetch) tag = prepared.fetch->is_move ? "MOVE" : "FETCH";
    // BEGIN turns an implicit transaction into an explicit one.
    if (tag == "BEGIN" || tag == "START TRANSACTION") is_implicit_ = false;
    const bool is_end = tag == "COMMIT" || tag == "ROLLBACK";
    if (is_end && turn.session.transaction() == TransactionState::kNone) {
        end_transaction(tag == "COMMIT");
    }
    client_.report(turn.output);
    write_complete(turn.output, tag, count);
    portal.is_done = true;
    running_.reset();
}

Backend::Done Backend::handle_copy(Turn& turn, const wire::Message& message) {
    switch (message.type) {
        case from_client::kCopyData:
            return copy_in_->feed(as_text(message.body));
        case from_client::kCopyDone: {
            DLOG_TRY_ASSIGN(const std::uint64_t count, copy_in_->finish(turn.session));
            copy_in_.reset();
            write_complete(turn.output, "COPY", count);
            return {};
        }
        case from_client::kFlush:
        case from_client::kSync:
            return {};
        case from_client::kCopyFail: {
            DLOG_TRY_ASSIGN(const std::string_view reason,
                            checked(message.type, wire::parse_text(message.body)));
            return contract::fail(sqlstate::kQueryCanceled,
                                  "COPY from stdin failed: " + std::string(reason));
        }
        default:
            return unexpected(
                wire::protocol_violation("its type", "only COPY data is allowed during COPY"));
    }
}

}  // namespace dlog::backend
