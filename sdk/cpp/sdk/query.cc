#include "dlog/sql.h"

#include <algorithm>
#include <charconv>
#include <memory>
#include <utility>

#include "base/parse_number.h"
#include "base/quotes.h"
#include "base/random.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "builtins/jsonpath/text_literal.h"
#include "client/record_time.h"
#include "client/sql_session.h"
#include "port/clock.h"
#include "protocol/messages/metadata.h"
#include "sdk/core.h"
#include "sdk/rows_core.h"

namespace dlog {

namespace sdk {

namespace {

/// The number of result bytes passed from the client thread at a time.
constexpr std::size_t kPageBytes = 256 << 10;

/// The broker of a pooled session may be down. After this long without a response, the statement is
/// retried in a new session.
constexpr Duration kIdlePatience = seconds(2);
constexpr std::size_t kIdleSessionsMax = 4;

/// A broker sends a subscription a progress row at least this often, unless a refresh is running.
constexpr Duration kProgressInterval = seconds(5);
/// The first batch of a subscription can take as long as its query.
constexpr Duration kFirstBatchTimeout = seconds(600);
constexpr Duration kResumeBackoff = milliseconds(200);

constexpr std::int32_t kBytesType = 17;
constexpr std::int32_t kJsonType = 114;
constexpr std::int32_t kJsonbType = 3802;

/// A page of rows, with copies of their values in row-major order.
struct Page {
    std::vector<std::optional<std::string>> values;
    bool is_last = false;
    std::optional<client::SqlFailure> failure;
    /// For a subscription: the token after these rows.
    std::string token;
};

using Session = std::unique_ptr<client::SqlSession>;

struct Begun {
    Session session;
    std::vector<QueryColumn> columns;
    Page page;
    bool is_endless = false;
};

/// For a subscription (`is_endless`), returns a whole batch of changes or none of it.
port::Task<client::Result<Page>> read_page(client::SqlSession* session,
                                           std::vector<QueryColumn>* columns,
                                           bool is_endless = false) {
    Page page;
    for (std::size_t bytes = 0; is_endless || bytes < kPageBytes;) {
        DLOG_CO_TRY_ASSIGN(const client::SqlMessage message, co_await session->next());
        if (const auto* const row = std::get_if<client::SqlRow>(&message)) {
            const std::size_t count = row->values.size();
            if (is_endless && count >= 2 && row->values[count - 2] == "progress") {
                page.token = row->values.back().value_or("");
                co_return page;
            }
            for (const auto& value : row->values) {
                page.values.emplace_back(value);
                bytes += sizeof(page.values[0]) + (value ? value->size() : 0);
            }
        } else if (const auto* const copied = std::get_if<client::SqlCopyData>(&message)) {
            if (columns->empty()) columns->push_back({.name = "file", .type = kBytesType});
            page.values.emplace_back(copied->bytes);
            bytes += copied->bytes.size();
        } else if (const auto* const head = std::get_if<client::SqlColumns>(&message)) {
            for (const client::SqlColumn& column : head->columns) {
                columns->push_back({.name = column.name, .type = column.type});
            }
        } else if (const auto* const failure = std::get_if<client::SqlFailure>(&message)) {
            page.failure = *failure;
        } else if (std::holds_alternative<client::SqlReady>(message)) {
            page.is_last = true;
            break;
        }
    }
    if (is_endless) page.values.clear();
    co_return page;
}

using Values = std::vector<std::optional<std::string>>;

port::Task<client::Result<Begun>> begin_in(Session session, std::string statement, Values values,
                                           bool is_endless = false) {
    Begun begun;
    begun.is_endless = is_endless;
    begun.session = std::move(session);
    if (is_endless) begun.session->set_read_timeout(kFirstBatchTimeout);
    DLOG_CO_TRY(co_await begun.session->ask(std::move(statement), std::move(values)));
    DLOG_CO_TRY_ASSIGN(begun.page,
                       co_await read_page(begun.session.get(), &begun.columns, is_endless));
    co_return begun;
}

port::Task<client::Result<Begun>> begin(Core* core, std::string statement, Values values,
                                        Instant deadline) {
    DLOG_CO_TRY_ASSIGN(Session session, co_await client::open_sql_session(
                                            &core->cluster(), core->uses_record_time(), deadline));
    co_return co_await begin_in(std::move(session), std::move(statement), std::move(values));
}

port::Task<client::Result<Begun>> begin_again(IdleSession idle, Values values) {
    Begun begun;
    begun.session = std::move(idle.session);
    begun.columns = std::move(idle.columns);
    DLOG_CO_TRY(co_await begun.session->execute_prepared("", std::move(values)));
    DLOG_CO_TRY_ASSIGN(begun.page, co_await read_page(begun.session.get(), &begun.columns));
    co_return begun;
}

/// Tries an idle session first. After any error it runs the statement again in a new session,
/// because the broker may have closed the idle one.
port::Task<client::Result<Begun>> begin_look_up(Core* core, std::string statement, Values values) {
    std::vector<IdleSession>& idle = core->idle_sessions();
    std::optional<Begun> begun;
    if (!idle.empty()) {
        IdleSession last = std::move(idle.back());
        idle.pop_back();
        last.session->set_read_timeout(kIdlePatience);
        auto asking = last.statement == statement
                          ? begin_again(std::move(last), values)
                          : begin_in(std::move(last.session), statement, values);
        auto tried = co_await std::move(asking);
        if (tried && !tried->page.failure) begun = *std::move(tried);
    }
    if (!begun) {
        const Instant deadline = core->ports().clock.now() + core->request_timeout();
        DLOG_CO_TRY_ASSIGN(begun, co_await begin(core, statement, std::move(values), deadline));
    }
    begun->session->set_read_timeout({});
    if (begun->page.is_last && !begun->page.failure && idle.size() < kIdleSessionsMax &&
        !core->is_closed())
        idle.push_back({std::move(begun->session), std::move(statement), begun->columns});
    co_return *std::move(begun);
}

std::string subscribe_statement(std::string_view query, std::string_view token) {
    const std::string option =
        token.empty() ? "progress = true" : "resume = " + in_quotes(token, '\'');
    return "SUBSCRIBE WITH (" + option + ") " + std::string(query);
}

port::Task<client::Result<Begun>> subscribe_at(Core* core, std::optional<port::Endpoint> broker,
                                               std::string statement) {
    client::Cluster& cluster = core->cluster();
    DLOG_CO_TRY_ASSIGN(Session session, co_await client::open_sql_session(
                                            &cluster, core->uses_record_time(),
                                            cluster.default_deadline(), {}, std::move(broker)));
    co_return co_await begin_in(std::move(session), std::move(statement), {}, true);
}

/// First learns all brokers, because the bootstrap broker may be the one that fails later.
port::Task<client::Result<Begun>> start_subscription(Core* core, std::string statement) {
    client::Cluster& cluster = core->cluster();
    DLOG_CO_TRY_ASSIGN(const auto metadata, co_await cluster.call_any(protocol::MetadataRequest(),
                                                                      cluster.default_deadline()));
    for (const auto& broker : metadata->brokers) {
        cluster.learn_broker(NodeId{broker.node_id},
                             {broker.host, static_cast<std::uint16_t>(broker.port)});
    }
    co_return co_await subscribe_at(core, std::nullopt, std::move(statement));
}

/// Returns the addresses to resume at, in random order. The failed broker comes last: it may be
/// frozen or isolated, although its connections stay open.
std::vector<port::Endpoint> resumption_brokers(client::Cluster& cluster,
                                               const port::Endpoint& failed) {
    std::vector<port::Endpoint> brokers = cluster.config().bootstrap;
    for (const NodeId node : cluster.known_brokers()) {
        const port::Endpoint& address = cluster.address_of(node);
        if (std::ranges::find(brokers, address) == brokers.end()) brokers.push_back(address);
    }
    std::erase(brokers, failed);
    shuffle(brokers, cluster.random());
    brokers.push_back(failed);
    return brokers;
}

/// Whether the statement may succeed on another broker, or after a failover.
bool is_transient_failure(const client::SqlFailure& failure) {
    const std::string& state = failure.sqlstate;
    return state.starts_with("08") || state.starts_with("57P") ||
           state == sqlstate::kTooManyConnections || state == sqlstate::kSerializationFailure;
}

bool is_worth_resuming(const client::Result<Page>& page) {
    if (page) return page->failure && is_transient_failure(*page->failure);
    // A broker that is starting or stopping rejects the session, and another may have no SQL.
    const client::Error& error = page.error();
    return error.is_retriable() || error.kind == client::ErrorKind::kRefused ||
           error.code == protocol::ErrorCode::kUnsupportedVersion;
}

/// Reads the next batch of a subscription. After a failure it replaces the session by one that runs
/// `resumption`.
port::Task<client::Result<Page>> read_batch(Core* core, Session* session, std::string resumption) {
    client::Cluster& cluster = core->cluster();
    (*session)->set_read_timeout(core->request_timeout() + kProgressInterval);
    std::vector<QueryColumn> columns;
    client::Result<Page> page = co_await read_page(session->get(), &columns, true);
    if (!is_worth_resuming(page)) co_return page;
    const auto brokers = resumption_brokers(cluster, (*session)->broker());
    const Instant deadline = cluster.default_deadline();
    for (std::size_t tries = 0; is_worth_resuming(page); ++tries) {
        (*session)->close();
        if (!co_await cluster.wait(kResumeBackoff, deadline)) break;
        auto begun = co_await subscribe_at(core, brokers[tries % brokers.size()], resumption);
        if (begun) *session = std::move(begun->session);
        page = begun ? client::Result<Page>(std::move(begun->page)) : unexpected(begun.error());
    }
    co_return page;
}

port::Task<client::Result<void>> close_session(Session session) {
    session->close();
    session.reset();
    co_return {};
}

Error sql_error(const client::SqlFailure& failure, bool is_endless) {
    std::string text = failure.message;
    if (!failure.hint.empty()) text += " (" + failure.hint + ")";
    const bool has_gap = is_endless && failure.sqlstate == sqlstate::kSnapshotTooOld;
    return {.kind = has_gap ? ErrorKind::kCannotResume : ErrorKind::kBadRequest,
            .is_retriable = is_endless && is_transient_failure(failure),
            .text = text + " [" + failure.sqlstate + "]"};
}

}  // namespace

struct RowsCore {
    Ref<Core> core;
    Session session;  ///< used only on the client thread
    std::vector<QueryColumn> columns;
    Page page;
    /// The index after the last value of the current row.
    std::size_t next = 0;
    std::optional<Error> error;
    bool is_endless = false;
    std::string subscribed_query;
    std::function<void(std::string_view)> on_idle;

    bool advance() {
        if (columns.empty() || error) return false;
        while (next >= page.values.size()) {
            if (page.failure) error = sql_error(*page.failure, is_endless);
            if (page.is_last || page.failure) return false;
            if (on_idle && page.values.empty()) on_idle(page.token);
            auto more = core->call<Page>([this](client::Cluster&, Instant) {
                if (!is_endless) return read_page(session.get(), &columns);
                return read_batch(core.get(), &session,
                                  subscribe_statement(subscribed_query, page.token));
            });
            next = 0;
            page = Page();
            if (!more) {
                error = std::move(more).error();
                return false;
            }
            page = *std::move(more);
        }
        next += columns.size();
        unquote_strings();
        return true;
    }

    /// The current row's JSON strings as plain text, by column. Empty except for Cypher.
    std::vector<std::optional<std::string>> unquoted;

    void unquote_strings() {
        for (std::size_t i = 0; i < unquoted.size(); ++i) {
            const std::optional<std::string>& value = page.values[next - columns.size() + i];
            const bool is_json = columns[i].type == kJsonType || columns[i].type == kJsonbType;
            unquoted[i].reset();
            if (!is_json || !value || !value->starts_with('"')) continue;
            // JSONPath's string literals are JSON's. One that is not valid Unicode stays as it is.
            jsonpath::StringLiteral literal = jsonpath::read_string_literal(*value);
            if (literal.problem == nullptr) unquoted[i] = std::move(literal.text);
        }
    }
};

namespace {

Values values_of(std::initializer_list<SqlValue> parameters) {
    Values values;
    for (const SqlValue& value : parameters) values.push_back(value.text());
    return values;
}

Result<QueryRows> rows_of(Core* owner, Result<Begun> begun, std::string_view subscribed_query = {},
                          std::function<void(std::string_view)> on_idle = {}) {
    if (!begun) return std::unexpected(std::move(begun).error());
    auto core = std::make_unique<RowsCore>();
    core->core = Ref<Core>(owner);
    core->session = std::move(begun->session);
    core->columns = std::move(begun->columns);
    core->page = std::move(begun->page);
    core->is_endless = begun->is_endless;
    core->subscribed_query = subscribed_query;
    core->on_idle = std::move(on_idle);
    // Report a failure before the first row as an error of the call itself.
    std::optional<client::SqlFailure> failure;
    if (core->page.values.empty()) failure = core->page.failure;
    QueryRows rows(core.release());
    if (failure) return std::unexpected(sql_error(*failure, begun->is_endless));
    return rows;
}

}  // namespace

Result<QueryRows> ask(Core* owner, std::string statement,
                      std::initializer_list<SqlValue> parameters) {
    return rows_of(owner, owner->call<Begun>([&](client::Cluster&, Instant deadline) {
        return begin(owner, std::move(statement), values_of(parameters), deadline);
    }));
}

Result<QueryRows> look_up(Core* owner, std::string statement,
                          std::initializer_list<SqlValue> parameters) {
    return rows_of(owner, owner->call<Begun>([&](client::Cluster&, Instant) {
        return begin_look_up(owner, std::move(statement), values_of(parameters));
    }));
}

}  // namespace sdk

SqlValue::SqlValue(double value) {
    char text[64];
    text_.emplace(text, std::to_chars(text, text + sizeof(text), value).ptr);
}

QueryRows::QueryRows(QueryRows&& other) noexcept : core_(std::exchange(other.core_, nullptr)) {}

QueryRows& QueryRows::operator=(QueryRows&& other) noexcept {
    std::swap(core_, other.core_);
    return *this;
}

QueryRows::~QueryRows() {
    const std::unique_ptr<sdk::RowsCore> core(core_);
    if (core == nullptr || core->session == nullptr) return;
    (void)core->core->call<void>([&core](client::Cluster&, Instant) {
        return sdk::close_session(std::move(core->session));
    });
}

const std::vector<QueryColumn>& QueryRows::columns() const {
    return core_->columns;
}

bool QueryRows::next() {
    return core_->advance();
}

bool QueryRows::is_complete() const {
    return !core_->error;
}

const Error& QueryRows::error() const {
    static const Error none;
    return core_->error ? *core_->error : none;
}

std::string_view QueryRows::token() const {
    return core_->next == core_->page.values.size() ? core_->page.token : std::string_view();
}

std::optional<std::string_view> QueryRows::text(std::size_t column) const {
    const bool is_unquoted = column < core_->unquoted.size() && core_->unquoted[column];
    if (is_unquoted && core_->next > 0) return *core_->unquoted[column];
    return raw(column);
}

std::optional<std::string_view> QueryRows::raw(std::size_t column) const {
    const std::size_t count = core_->columns.size();
    if (column >= count || core_->next < count) return std::nullopt;
    return core_->page.values[core_->next - count + column];
}

std::int64_t QueryRows::integer(std::string_view text) {
    return parse_prefix<std::int64_t>(text);
}

double QueryRows::number(std::string_view text) {
    return parse_prefix<double>(text);
}

Result<QueryRows> Client::query_sql(std::string_view statement,
                                    std::initializer_list<SqlValue> parameters) {
    return sdk::ask(core_, std::string(statement), parameters);
}

Result<QueryRows> Client::stream_sql(std::string_view query) {
    return stream_sql(query, {});
}

Result<QueryRows> Client::stream_sql(std::string_view query, StreamOptions options) {
    auto begun = core_->call<sdk::Begun>([&](client::Cluster&, Instant) {
        return sdk::start_subscription(core_, sdk::subscribe_statement(query, options.resume));
    });
    return sdk::rows_of(core_, std::move(begun), query, std::move(options.on_idle));
}

Result<QueryBytes> Client::query_arrow(std::string_view statement,
                                       std::initializer_list<SqlValue> parameters) {
    // The newline ends a trailing SQL comment, which would otherwise hide the rest.
    auto pieces = sdk::ask(
        core_, "COPY (" + std::string(statement) + "\n) TO STDOUT (FORMAT arrow)", parameters);
    if (!pieces) return std::unexpected(std::move(pieces).error());
    return QueryBytes(*std::move(pieces));
}

Result<QueryRows> Client::query_cypher(std::string_view query, CypherOptions options) {
    Result<QueryRows> rows = query_sql(
        "CALL cypher(" + in_quotes(options.graph, '\'') + ", " + in_quotes(query, '\'') + ", $1)",
        {options.parameters});
    if (rows) rows->core_->unquoted.resize(rows->columns().size());
    return rows;
}

Result<QueryRows> Client::query_jsonpath(std::string_view topic, std::string_view path) {
    // The path is a literal, so that an invalid path is reported even for an empty topic.
    return query_sql(
        "SELECT _key AS key, _partition AS partition, _offset AS \"offset\", "
        "unnest(TRY(jsonpath(_value, " +
        in_quotes(path, '\'') + "))) AS value FROM " + in_quotes(topic, '"'));
}

}  // namespace dlog
