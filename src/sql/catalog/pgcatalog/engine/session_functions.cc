/// The functions for advisory locks, notifications and the sessions of the node (PostgreSQL 15
/// §9.27.2, §9.27.10, §28.2.3, §54.12).
#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <mutex>
#include <set>
#include <string>
#include <thread>

#include "base/bytes.h"
#include "base/sqlstate.h"
#include "base/trim.h"
#include "contract/client.h"
#include "contract/staged_log.h"
#include "crypto/digest/hash.h"
#include "duck/errors.h"
#include "duck/transaction_hooks.h"
#include "pgcatalog/catalog.h"
#include "pgcatalog/engine/coordination_functions.h"
#include "pgcatalog/engine/index_progress.h"
#include "pgcatalog/engine/node_calls.h"
#include "pgcatalog/engine/session_catalog.h"
#include "tables/catalog.h"
#include "tables/transaction.h"
#include "tables/undo_log.h"

namespace dlog::duck {
namespace {

using contract::Lock;
using contract::SessionInfo;
using duckdb::ClientContext;
using duckdb::LogicalType;
using duckdb::Value;

/// Limits the memory for deduplication. Beyond it, a transaction may send a notification twice.
constexpr std::size_t kRememberedBytesMax = std::size_t{8} << 20;

/// The state of a session that has taken a lock or sent a notification.
struct NodeEffects : duckdb::ClientContextState {
    static duckdb::shared_ptr<NodeEffects> of(ClientContext& context) {
        return context.registered_state->GetOrCreate<NodeEffects>("dlog_node_effects");
    }

    void TransactionBegin(duckdb::MetaTransaction& /*transaction*/,
                          ClientContext& /*context*/) override {
        const std::lock_guard lock(mutex);
        sent.clear();
        sent_bytes = 0;
    }

    /// Also guards `RunningStatement::undo_actions`.
    std::mutex mutex;
    /// The (channel, payload) pairs that the current transaction has sent.
    std::set<std::pair<std::string, std::string>> sent;
    std::size_t sent_bytes = 0;
};

void warn(ClientContext& context, std::string message) {
    if (contract::Client* const client = SessionState::of(context)->client)
        client->notice({.sqlstate = sqlstate::kWarning, .message = std::move(message)});
}

/// Functions that return `void` in PostgreSQL return an empty string.
Value nothing() {
    return Value("");
}

// ---- locks ----

Value database_value(std::string_view database) {
    return Value::INTEGER(static_cast<std::int32_t>(pgcatalog::database_oid(database)));
}

/// The node has one table of locks. A created database has its own keys, because they are XORed
/// with a hash of its name.
std::uint64_t lock_mask(ClientContext& context) {
    const std::string database = database_of(context);
    if (database.empty()) return 0;
    return load_big_endian<std::uint64_t>(
        digest::hash_of(digest::Hash::kSha256, as_bytes(database)).data());
}

Lock advisory_lock_in(ClientContext& context, NodeArguments arguments, bool is_shared) {
    const std::uint64_t mask = lock_mask(context);
    if (arguments.size() == 1)
        return {arguments[0].GetValue<std::int64_t>() ^ static_cast<std::int64_t>(mask), false,
                is_shared};
    const auto bits = [&](std::size_t i) -> std::uint64_t {
        return static_cast<std::uint32_t>(arguments[i].GetValue<std::int32_t>());
    };
    return {static_cast<std::int64_t>((bits(0) << 32U | bits(1)) ^ mask), true, is_shared};
}

struct LockForm {
    const char* name;
    bool waits;
    bool is_for_transaction;
    bool is_shared;
};

Value take_lock(const LockForm& form, ClientContext& context, NodeArguments arguments) {
    const Lock lock = advisory_lock_in(context, arguments, form.is_shared);
    const std::int64_t timeout_ms = lock_timeout_ms(context);
    const std::int64_t wait_ms = timeout_ms == 0 ? contract::Node::kNoTimeLimit : timeout_ms;
    contract::Node& node = node_of(context);
    const bool is_taken =
        value_or_raise(node.lock(lock, form.is_for_transaction, form.waits ? wait_ms : 0));
    if (is_taken && !form.is_for_transaction) {
        const auto effects = NodeEffects::of(context);
        const std::lock_guard guard(effects->mutex);
        // A restarted statement would otherwise take the lock twice.
        SessionState::of(context)->statement.undo_actions.emplace_back(
            [&node, lock] { (void)node.unlock(lock, false); });
    }
    // Without a savepoint, the end of the transaction releases all its locks in one request.
    const TransactionControl* const block = SessionState::of(context)->block;
    if (is_taken && form.is_for_transaction && block != nullptr && block->has_savepoints())
        undo_on_rollback(context, [&node, lock] { (void)node.unlock(lock, true); });
    if (!form.waits) return Value::BOOLEAN(is_taken);
    if (!is_taken) raise(sqlstate::kLockNotAvailable, "canceling statement due to lock timeout");
    return nothing();
}

Value release_lock(bool is_shared, ClientContext& context, NodeArguments arguments) {
    const bool had_lock = value_or_raise(
        node_of(context).unlock(advisory_lock_in(context, arguments, is_shared), false));
    if (!had_lock)
        warn(context, std::string("you don't own a lock of type ") +
                          (is_shared ? "ShareLock" : "ExclusiveLock"));
    return Value::BOOLEAN(had_lock);
}

void add_advisory_lock_functions(ClientContext& context) {
    constexpr LockForm kForms[] = {{"pg_advisory_lock", true, false, false},
                                   {"pg_advisory_lock_shared", true, false, true},
                                   {"pg_advisory_xact_lock", true, true, false},
                                   {"pg_advisory_xact_lock_shared", true, true, true},
                                   {"pg_try_advisory_lock", false, false, false},
                                   {"pg_try_advisory_lock_shared", false, false, true},
                                   {"pg_try_advisory_xact_lock", false, true, false},
                                   {"pg_try_advisory_xact_lock_shared", false, true, true}};
    const std::vector<duckdb::vector<LogicalType>> keys = {
        {LogicalType::BIGINT}, {LogicalType::INTEGER, LogicalType::INTEGER}};
    for (const LockForm& form : kForms)
        add_node_function(
            context, {form.name, keys, form.waits ? LogicalType::VARCHAR : LogicalType::BOOLEAN,
                      std::bind_front(take_lock, form), true});
    for (const bool is_shared : {false, true})
        add_node_function(context,
                          {is_shared ? "pg_advisory_unlock_shared" : "pg_advisory_unlock", keys,
                           LogicalType::BOOLEAN, std::bind_front(release_lock, is_shared), true});
    const auto release_all = [](ClientContext& session, NodeArguments /*none*/) {
        if (contract::Node* const node = SessionState::of(session)->log->node())
            value_or_raise(node->unlock_all(false));
        return nothing();
    };
    add_node_function(context,
                      {"pg_advisory_unlock_all", {{}}, LogicalType::VARCHAR, release_all, true});
}

Value time_value(std::int64_t us) {
    return us == 0 ? Value() : Value::TIMESTAMPTZ(duckdb::timestamp_tz_t(us));
}

NodeRows advisory_lock_rows(ClientContext& context, const std::set<std::int32_t>& others) {
    const std::uint64_t mask = lock_mask(context);
    NodeRows rows;
    for (const auto& [lock, process, waits_since_ms] : value_or_raise(node_of(context).locks())) {
        if (others.contains(process)) continue;
        const auto key = static_cast<std::uint64_t>(lock.key) ^ mask;
        rows.push_back({"advisory", database_value(database_of(context)), Value(), Value(), Value(),
                        Value(), Value(), Value::BIGINT(static_cast<std::uint32_t>(key >> 32U)),
                        Value::BIGINT(static_cast<std::uint32_t>(key)),
                        Value::SMALLINT(lock.is_pair ? 2 : 1), std::to_string(process) + "/0",
                        Value::INTEGER(process), lock.is_shared ? "ShareLock" : "ExclusiveLock",
                        Value::BOOLEAN(waits_since_ms == 0), Value::BOOLEAN(false),
                        time_value(waits_since_ms * 1000)});
    }
    return rows;
}

/// As in PostgreSQL, a row lock is listed only while a session waits for it. The locks of other
/// databases are omitted.
NodeRows lock_rows_of_node(ClientContext& context) {
    constexpr std::array kModeNames = {"RowShareLock", "RowExclusiveLock", "ShareLock",
                                       "ShareRowExclusiveLock", "ExclusiveLock"};
    const std::string database = database_of(context);
    const auto sessions = value_or_raise(node_of(context).sessions());
    std::set<std::int32_t> others;
    for (const SessionInfo& session : sessions)
        if (session.database != database) others.insert(session.process);
    NodeRows rows = advisory_lock_rows(context, others);
    for (const SessionInfo& session : sessions) {
        if (others.contains(session.process)) continue;
        for (const auto& [table, mode, is_row, waits_since_ms] : session.table_locks) {
            const auto catalog = SessionCatalog::of(context);
            const auto* const relation = catalog->catalog().of_topic(table);
            rows.push_back(
                {is_row ? "tuple" : "relation", database_value(database),
                 relation == nullptr ? Value()
                                     : Value::INTEGER(static_cast<std::int32_t>(relation->oid)),
                 Value(), Value(), Value(), Value(), Value(), Value(), Value(),
                 std::to_string(session.process) + "/0", Value::INTEGER(session.process),
                 kModeNames.at(static_cast<std::size_t>(mode)), Value::BOOLEAN(waits_since_ms == 0),
                 Value::BOOLEAN(false), time_value(waits_since_ms * 1000)});
        }
    }
    return rows;
}

// ---- notifications ----

/// Returns false if the transaction has already sent this notification, since PostgreSQL drops
/// duplicates. The notification is remembered only if `is_lasting`, meaning that ROLLBACK TO cannot
/// undo it.
bool is_first(ClientContext& context, bool is_lasting, const std::string& channel,
              const std::string& payload) {
    constexpr std::size_t kEntryCost = 128;
    const auto effects = NodeEffects::of(context);
    const std::lock_guard lock(effects->mutex);
    if (effects->sent.contains({channel, payload})) return false;
    if (!is_lasting) return true;
    effects->sent_bytes += channel.size() + payload.size() + kEntryCost;
    if (effects->sent_bytes > kRememberedBytesMax) return true;
    effects->sent.emplace(channel, payload);
    SessionState::of(context)->statement.undo_actions.emplace_back(
        [effects, channel, payload] { effects->sent.erase({channel, payload}); });
    return true;
}

Value notify(ClientContext& context, NodeArguments arguments) {
    const auto text = [&](std::size_t i) {
        return arguments[i].IsNull() ? "" : duckdb::StringValue::Get(arguments[i]);
    };
    const std::string channel = text(0);
    const std::string payload = text(1);
    const auto invalid = [](const char* message) {
        raise(sqlstate::kInvalidParameterValue, message);
    };
    if (channel.empty()) invalid("channel name cannot be empty");
    if (channel.size() > contract::kChannelBytesMax) invalid("channel name too long");
    if (payload.size() > contract::kPayloadBytesMax) invalid("payload string too long");
    if (channel.contains('\0') || payload.contains('\0'))
        invalid("a notification cannot contain a zero byte");
    const auto session = SessionState::of(context);
    contract::Node& node = node_of(context);
    auto& transaction =
        LogTransaction::of(context, duckdb::Catalog::GetCatalog(context, LogCatalog::kDatabase));
    std::string& name = session->notifications_topic;
    contract::TopicPtr topic = name.empty() ? nullptr : transaction.find(name);
    if (topic == nullptr || topic->name != name) {
        name = value_or_raise(node.prepare_to_notify());
        topic = transaction.find(name);
    }
    if (topic == nullptr || topic->name != name)
        raise(sqlstate::kSerializationFailure, "topic " + name + " is not available yet",
              "Retry the transaction.");
    contract::StagedLog& staged = transaction.staged();
    value_or_raise(staged.check_write(topic));
    if (!is_first(context, !session->block->has_savepoints(), channel, payload)) return nothing();
    std::vector<contract::NewRecord> records = {
        {.topic = topic,
         .partition = 0,
         .key = contract::channel_key(channel, session->log->database()),
         .value = payload}};
    if (session->client != nullptr)
        records[0].headers.emplace_back(contract::kSenderHeader,
                                        std::to_string(session->client->process_id()));
    value_or_raise(staged.add(std::move(records), true));
    return nothing();
}

Value channel_list(ClientContext& context, NodeArguments /*none*/) {
    duckdb::vector<Value> names;
    for (const std::string& channel : node_of(context).channels())
        names.push_back(valid_text_value(channel));
    return Value::LIST(LogicalType::VARCHAR, std::move(names));
}

// ---- sessions ----

Value optional_text(std::string_view text) {
    return text.empty() ? Value() : valid_text_value(text);
}

Value optional_number(std::int32_t number) {
    return number == 0 ? Value() : Value::INTEGER(number);
}

Value host_value(const std::string& host) {
    // Host names and the wildcard addresses 0.0.0.0 and :: are reported as NULL.
    const bool is_address = host.contains(':')
                                ? host.find_first_not_of("0123456789abcdef:.") == host.npos
                                : host.find_first_not_of("0123456789.") == host.npos;
    return is_address && host != "0.0.0.0" && host != "::" ? optional_text(host) : Value();
}

/// Returns the `wait_event` of a session that waits for a lock.
std::string_view awaited_lock_type(const SessionInfo& session) {
    for (const contract::TableLock& lock : session.table_locks)
        if (lock.waits_since_ms != 0) return lock.is_row ? "tuple" : "relation";
    return "advisory";
}

std::vector<Value> activity_row(const SessionInfo& session) {
    constexpr std::array<std::string_view, 5> kStates = {
        "", "active", "idle", "idle in transaction", "idle in transaction (aborted)"};
    const contract::Activity& activity = session.activity;
    const bool is_locked = session.waits_for_lock && !session.is_hidden;
    const bool is_idle = activity.phase > contract::SessionPhase::kActive;
    const std::string_view database = session.database;
    return {database == "?" ? Value() : database_value(database),
            database == "?" ? Value()
                            : valid_text_value(database.empty() ? pgcatalog::kDatabase : database),
            Value::INTEGER(session.process),
            Value(),
            session.user.empty() ? Value() : Value::INTEGER(session.user_oid),
            optional_text(session.user),
            valid_text_value(activity.application),
            host_value(session.addresses.client_host),
            Value(),
            optional_number(session.addresses.client_port),
            time_value(session.start_ms * 1000),
            time_value(activity.transaction_start_us),
            time_value(activity.statement_start_us),
            time_value(activity.change_us),
            optional_text(is_locked ? "Lock"
                          : is_idle ? "Client"
                                    : ""),
            optional_text(is_locked ? awaited_lock_type(session)
                          : is_idle ? "ClientRead"
                                    : ""),
            optional_text(kStates.at(static_cast<std::size_t>(activity.phase))),
            Value(),
            Value(),
            Value(),
            valid_text_value(session.is_hidden ? "<insufficient privilege>" : activity.statement),
            session.is_hidden ? Value() : Value("client backend")};
}

NodeRows activity_rows(duckdb::ClientContext& context) {
    contract::Node& node = node_of(context);
    NodeRows rows;
    for (const SessionInfo& session : value_or_raise(node.sessions()))
        rows.push_back(activity_row(session));
    return rows;
}

/// The second argument of pg_terminate_backend is how long to wait for the session to end, in ms.
Value send_signal(bool is_termination, ClientContext& context, NodeArguments arguments) {
    constexpr std::int64_t kLookMs = 20;
    const auto process = arguments[0].GetValue<std::int32_t>();
    const auto wait_ms = arguments.size() > 1 ? arguments[1].GetValue<std::int64_t>() : 0;
    if (wait_ms < 0) raise(sqlstate::kNumericValueOutOfRange, "\"timeout\" must not be negative");
    contract::Node& node = node_of(context);
    if (!value_or_raise(node.signal(process, is_termination))) {
        warn(context, "PID " + std::to_string(process) + " is not a session of this node");
        return Value::BOOLEAN(false);
    }
    for (std::int64_t waited_ms = 0; waited_ms < wait_ms; waited_ms += kLookMs) {
        std::this_thread::sleep_for(std::chrono::milliseconds(kLookMs));
        if (context.IsInterrupted()) throw duckdb::InterruptException();
        if (!value_or_raise(node.signal(process, true))) return Value::BOOLEAN(true);
    }
    return Value::BOOLEAN(wait_ms == 0);
}

/// Caches the node's session list for one statement, which may need it for every row.
struct SessionListCache : duckdb::ClientContextState {
    void QueryEnd() override {
        const std::lock_guard lock(mutex);
        sessions.clear();
    }
    std::mutex mutex;
    std::vector<SessionInfo> sessions;
};

Value blocking_processes(ClientContext& context, NodeArguments arguments) {
    const auto known =
        context.registered_state->GetOrCreate<SessionListCache>("dlog_known_sessions");
    const std::lock_guard lock(known->mutex);
    if (known->sessions.empty()) known->sessions = value_or_raise(node_of(context).sessions());
    const auto session = std::ranges::find(known->sessions, arguments[0].GetValue<std::int32_t>(),
                                           &SessionInfo::process);
    duckdb::vector<Value> blockers;
    if (session != known->sessions.end())
        for (const std::int32_t process : session->blockers)
            blockers.push_back(Value::INTEGER(process));
    return Value::LIST(LogicalType::INTEGER, std::move(blockers));
}

void add_address_functions(ClientContext& context) {
    const auto add = [&](const char* name, const LogicalType& type,
                         Value (*part)(const contract::Addresses&)) {
        add_node_function(context,
                          {name, {{}}, type, [part](ClientContext& session, NodeArguments) {
                               contract::Node* const node = SessionState::of(session)->log->node();
                               return node == nullptr
                                          ? Value()
                                          : part(value_or_raise(node->own_session()).addresses);
                           }});
    };
    using Ends = const contract::Addresses&;
    add("inet_client_addr", LogicalType::VARCHAR,
        [](Ends ends) { return host_value(ends.client_host); });
    add("inet_client_port", LogicalType::INTEGER,
        [](Ends ends) { return optional_number(ends.client_port); });
    add("inet_server_addr", LogicalType::VARCHAR,
        [](Ends ends) { return host_value(ends.server_host); });
    add("inet_server_port", LogicalType::INTEGER,
        [](Ends ends) { return optional_number(ends.server_port); });
}

NodeRows dropped_table_rows(ClientContext& context) {
    NodeRows rows;
    const auto catalog = SessionCatalog::of(context);
    for (const auto& topic : value_or_raise(SessionState::of(context)->log->dropped_topics()))
        if (catalog->catalog().split(topic->name).database == catalog->catalog().database() &&
            topic->object.empty() && !topic->sequence &&
            (topic->view.empty() || !topic->fields.empty()))
            rows.push_back({valid_text_value(topic->name), time_value(topic->defined_ns / 1000),
                            optional_text(topic->owner), valid_text_value(topic->id)});
    return rows;
}

void add_dropped_tables(duckdb::DatabaseInstance& database) {
    add_node_table(database, {"dlog_dropped_tables",
                              {{"table_name", LogicalType::VARCHAR},
                               {"dropped_at", LogicalType::TIMESTAMP_TZ},
                               {"owner", LogicalType::VARCHAR},
                               {"topic_id", LogicalType::VARCHAR}},
                              dropped_table_rows,
                              /*needs_node=*/false});
}

void add_session_tables(duckdb::DatabaseInstance& database) {
    const LogicalType oid = LogicalType::INTEGER;
    const LogicalType text = LogicalType::VARCHAR;
    const LogicalType number = LogicalType::INTEGER;
    const LogicalType time = LogicalType::TIMESTAMP_TZ;
    add_node_table(database, {"dlog_activity",
                              {{"datid", oid},
                               {"datname", text},
                               {"pid", number},
                               {"leader_pid", number},
                               {"usesysid", oid},
                               {"usename", text},
                               {"application_name", text},
                               {"client_addr", text},
                               {"client_hostname", text},
                               {"client_port", number},
                               {"backend_start", time},
                               {"xact_start", time},
                               {"query_start", time},
                               {"state_change", time},
                               {"wait_event_type", text},
                               {"wait_event", text},
                               {"state", text},
                               {"backend_xid", oid},
                               {"backend_xmin", oid},
                               {"query_id", LogicalType::BIGINT},
                               {"query", text},
                               {"backend_type", text}},
                              activity_rows});
    add_index_progress_table(database);
    add_node_table(database, {"dlog_locks",
                              {{"locktype", text},
                               {"database", oid},
                               {"relation", oid},
                               {"page", number},
                               {"tuple", LogicalType::SMALLINT},
                               {"virtualxid", text},
                               {"transactionid", oid},
                               {"classid", LogicalType::BIGINT},
                               {"objid", LogicalType::BIGINT},
                               {"objsubid", LogicalType::SMALLINT},
                               {"virtualtransaction", text},
                               {"pid", number},
                               {"mode", text},
                               {"granted", LogicalType::BOOLEAN},
                               {"fastpath", LogicalType::BOOLEAN},
                               {"waitstart", time}},
                              lock_rows_of_node});
    add_node_table(
        database,
        {"pg_listening_channels", {{"pg_listening_channels", text}}, [](ClientContext& context) {
             NodeRows rows;
             for (const std::string& channel : node_of(context).channels())
                 rows.push_back({valid_text_value(channel)});
             return rows;
         }});
}

/// A set-returning function may also appear in the select list.
void add_channels_macro(ClientContext& context) {
    duckdb::Parser parser;
    parser.ParseQuery("CREATE MACRO pg_listening_channels() AS unnest(dlog_channels())");
    auto& info = *parser.statements.at(0)->Cast<duckdb::CreateStatement>().info;
    info.catalog = SYSTEM_CATALOG;
    info.schema = "pg_catalog";
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(
        context, info.Cast<duckdb::CreateFunctionInfo>());
}

}  // namespace

void add_session_functions(duckdb::DatabaseInstance& database) {
    add_session_tables(database);
    add_dropped_tables(database);
    duckdb::Connection connection(database);
    ClientContext& context = *connection.context;
    context.RunFunctionInTransaction([&] {
        const LogicalType text = LogicalType::VARCHAR;
        const LogicalType process = LogicalType::INTEGER;
        add_advisory_lock_functions(context);
        add_address_functions(context);
        add_coordination_functions(context);
        add_node_function(context, {"pg_notify", {{text, text}}, text, notify, true, true});
        add_node_function(context, {"dlog_channels", {{}}, LogicalType::LIST(text), channel_list});
        add_channels_macro(context);
        add_node_function(context, {"pg_cancel_backend",
                                    {{process}},
                                    LogicalType::BOOLEAN,
                                    std::bind_front(send_signal, false),
                                    true});
        add_node_function(context, {"pg_terminate_backend",
                                    {{process}, {process, LogicalType::BIGINT}},
                                    LogicalType::BOOLEAN,
                                    std::bind_front(send_signal, true),
                                    true});
        add_node_function(
            context,
            {"pg_blocking_pids", {{process}}, LogicalType::LIST(process), blocking_processes});
    });
}

}  // namespace dlog::duck
