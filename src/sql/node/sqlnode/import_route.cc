#include "sqlnode/import_route.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "access/tenant.h"
#include "base/ascii.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/text.h"
#include "client/sql_messages.h"
#include "contract/import_command.h"
#include "sqlnode/response_stream.h"
#include "web/json_response.h"

namespace dlog::sqlnode {

namespace {

/// The node holds a request body in memory.
constexpr std::size_t kImportBodyBytesMax = 64 << 20;
constexpr std::size_t kImportChunkBytes = 256 << 10;
constexpr const char* kShownRejectsQuery =
    "SELECT file, line, column_name, reason, left(record, 1000) FROM import_rejects() LIMIT 100";

wire::Result<contract::ImportCommand> requested_import(const http::RequestHead& head) {
    contract::ImportCommand command{.table = {},
                                    .create = contract::ImportCommand::Create::kIfMissing};
    for (const auto& [name, value] : head.query) {
        if (value.contains('\0') || !is_utf8(value))
            return contract::fail(sqlstate::kInvalidParameterValue, "a parameter is not text");
        if (value != *head.parameter(name))
            return contract::fail(sqlstate::kInvalidParameterValue,
                                  "the parameter " + printable(name) + " is repeated");
        // Ignoring `?dry_run` would import the file.
        if (value.empty() && name != "null" && name != "dry_run") continue;
        if (name == "topic")
            command.table = in_quotes(value, '"');
        else if (name == "name")
            command.names = {value};
        else
            DLOG_TRY(command.set(name, value));
    }
    if (!command.table.empty()) return command;
    return contract::fail(sqlstate::kInvalidParameterValue,
                          "name the topic, as in /v1/import?topic=orders");
}

/// Runs the statements of `dlog topic import` in a session of the PostgreSQL protocol.
class HttpImport final : private port::Notifier::Listener {
  public:
    HttpImport(supervisor::Session& session, port::StopSignal& gone)
        : session_(session), gone_(gone) {
        gone.add(*this);
    }
    HttpImport(const HttpImport&) = delete;
    HttpImport& operator=(const HttpImport&) = delete;
    ~HttpImport() { stop_listening(); }

    /// Returns the response body. After a failure, closing the session rolls back.
    port::Task<wire::Result<std::string>> run(contract::ImportCommand command, std::string topic,
                                              std::string_view file) {
        DLOG_CO_TRY(co_await exchange({}));
        DLOG_CO_TRY(co_await query("BEGIN"));
        DLOG_CO_TRY(co_await query(command.text()));
        for (std::size_t at = 0; at < file.size(); at += kImportChunkBytes)
            DLOG_CO_TRY(
                co_await exchange(client::sql_copy_data(file.substr(at, kImportChunkBytes))));
        DLOG_CO_TRY(co_await exchange(client::sql_copy_done()));
        const auto rows = parse_prefix<std::uint64_t>(tag_.substr(tag_.rfind(' ') + 1));
        DLOG_CO_TRY_ASSIGN(const Table columns,
                           co_await query(std::string(contract::kImportColumnsQuery)));
        DLOG_CO_TRY_ASSIGN(const Table rejects, co_await query(kShownRejectsQuery));
        DLOG_CO_TRY_ASSIGN(const Table count,
                           co_await query("SELECT count(*) FROM import_rejects()"));
        is_committing_ = !command.is_dry_run;
        DLOG_CO_TRY(co_await query(is_committing_ ? "COMMIT" : "ROLLBACK"));
        co_return json_object({{"topic", json_string(topic)},
                               {"created", json_bool(!columns.empty() && columns[0][3] == "t")},
                               {"dry_run", json_bool(command.is_dry_run)},
                               {"rows", std::to_string(rows)},
                               {"rejected", count.empty() ? "0" : number_json(count[0][0])},
                               {"columns", json_array(columns, column_json)},
                               {"rejects", json_array(rejects, reject_json)},
                               {"warnings", json_array(warnings_)}});
    }

  private:
    /// Its size is fixed, because the engine is untrusted.
    using Cells = std::array<std::optional<std::string>, 5>;
    using Table = std::vector<Cells>;

    static std::string text_json(const std::optional<std::string>& text) {
        return text ? json_string(*text) : "null";
    }
    static std::string number_json(const std::optional<std::string>& text) {
        return std::to_string(parse_prefix<std::uint64_t>(text.value_or("")));
    }
    static std::string column_json(const Cells& row) {
        return json_object({{"name", text_json(row[0])},
                            {"type", text_json(row[1])},
                            {"example", text_json(row[2])}});
    }
    static std::string reject_json(const Cells& row) {
        return json_object({{"file", text_json(row[0])},
                            {"line", number_json(row[1])},
                            {"column", text_json(row[2])},
                            {"reason", text_json(row[3])},
                            {"record", text_json(row[4])}});
    }

    void notified() override { session_.interrupt(wire::Interrupt::kUnwanted); }

    port::Task<wire::Result<Table>> query(std::string text) {
        return exchange(client::sql_query(text));
    }

    /// Sends the messages, and returns the rows of the response.
    port::Task<wire::Result<Table>> exchange(Buffer input) {
        constexpr std::size_t kResponseBytesMax = 4 << 20;
        if (gone_.is_raised())
            co_return contract::fail(sqlstate::kQueryCanceled, "the client disconnected");
        std::string bytes;
        wire::Next next = wire::Next::kOutput;
        while (next == wire::Next::kOutput && bytes.size() < kResponseBytesMax) {
            const wire::Response response = co_await session_.advance(std::exchange(input, {}));
            bytes += as_text(response.bytes.view());
            next = response.next;
        }
        auto rows = decode(as_bytes(bytes));
        if (next == wire::Next::kInput) co_return rows;
        wire::Error error = rows ? wire::Error{.sqlstate = sqlstate::kInternalError,
                                               .message = "the SQL engine's response is incomplete"}
                                 : rows.error();
        if (is_committing_)
            error.hint = "The outcome is unknown: look at the table before you retry.";
        co_return std::unexpected(std::move(error));
    }

    wire::Result<Table> decode(ByteView bytes) {
        Table rows;
        while (bytes.size() >= client::kSqlHeadBytes) {
            const auto size = client::sql_body_size(bytes.first(client::kSqlHeadBytes));
            if (!size || *size > bytes.size() - client::kSqlHeadBytes) break;
            const auto message =
                client::read_sql_message(bytes[0], bytes.subspan(client::kSqlHeadBytes, *size));
            bytes = bytes.subspan(client::kSqlHeadBytes + *size);
            if (!message || !*message) continue;
            if (const auto* const failure = std::get_if<client::SqlFailure>(&**message)) {
                const bool is_code = std::ranges::all_of(failure->sqlstate, is_alphanumeric);
                return contract::fail(
                    is_code ? failure->sqlstate : sqlstate::kInternalError, failure->message,
                    failure->detail +
                        (failure->detail.empty() || failure->hint.empty() ? "" : " ") +
                        failure->hint);
            }
            if (const auto* const notice = std::get_if<client::SqlNotice>(&**message))
                warnings_.push_back(json_string(notice->message));
            if (const auto* const done = std::get_if<client::SqlDone>(&**message)) tag_ = done->tag;
            if (const auto* const row = std::get_if<client::SqlRow>(&**message)) {
                Cells& cells = rows.emplace_back();
                std::copy_n(row->values.begin(), std::min(row->values.size(), cells.size()),
                            cells.begin());
            }
        }
        return rows;
    }

    supervisor::Session& session_;
    const port::StopSignal& gone_;
    std::string tag_;
    /// JSON strings.
    std::vector<std::string> warnings_;
    bool is_committing_ = false;
};

port::Task<http::Response> handle_import(supervisor::Service* service, const port::Ports* home,
                                         http::Request request, access::Caller caller) {
    const std::string* const content_type = request.head.header("content-type");
    if (content_type != nullptr && lower_ascii(*content_type).starts_with("multipart/"))
        co_return sql_error_response({.sqlstate = sqlstate::kBadCopyFileFormat,
                                      .message = "the body must be the file itself, not a form",
                                      .hint = "Send it as with curl --data-binary @FILE."});
    auto command = requested_import(request.head);
    if (!command) co_return sql_error_response(command.error());
    std::string topic = *request.head.parameter("topic");
    if (access::tenant_of(topic).empty())
        topic = access::in_tenant(access::tenant_of(caller), topic);
    command->table = in_quotes(topic, '"');
    auto session =
        co_await service->connect(home->spawn, std::move(caller), wire::PostgresClient{});
    if (!session) co_return sql_error_response(session.error());
    wire::Result<std::string> body;
    {
        HttpImport import(**session, *request.gone);
        body = co_await import.run(*std::move(command), topic, request.body);
    }
    co_await (*session)->close();
    co_return body ? web::json_response(*std::move(body)) : sql_error_response(body.error());
}

}  // namespace

web::Route import_route(supervisor::Service& service, const port::Ports& home) {
    return {.method = "POST",
            .path = "/v1/import",
            .body_bytes_max = kImportBodyBytesMax,
            .answer = [&service, &home](http::Request request, access::Caller caller) {
                return handle_import(&service, &home, std::move(request), std::move(caller));
            }};
}

}  // namespace dlog::sqlnode
