#include "backend/node_statements.h"

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <set>
#include <variant>

#include "backend/copy_writer.h"
#include "backend/local_statement.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/system_topics.h"
#include "base/utf8.h"
#include "statements/grants/statement.h"
#include "statements/names/names.h"

namespace dlog::backend {

using contract::Error;
using contract::Result;
using contract::TransactionState;
using Done = NodeStatements::Done;
using StatementPtr = NodeStatements::StatementPtr;

namespace {

constexpr std::size_t kPendingMax = 100'000;

/// Returns a statement without parameters or rows that is rejected in an aborted transaction.
StatementPtr command(contract::Session& session, std::string_view tag, std::function<Done()> act) {
    return std::make_shared<LocalStatement>(
        tag, std::vector<std::string>(),
        [&session, act = std::move(act)](auto /*values*/) -> Result<LocalStatement::Table> {
            if (session.transaction() == TransactionState::kFailed) {
                return contract::fail(sqlstate::kInFailedSqlTransaction,
                                      "current transaction is aborted, commands "
                                      "ignored until end of transaction block");
            }
            DLOG_TRY(act());
            return LocalStatement::Table();
        });
}

Result<contract::Node*> node_of(contract::Session& session) {
    if (contract::Node* const node = session.node()) return node;
    return contract::fail(sqlstate::kFeatureNotSupported,
                          "cannot run this statement: the session is not connected to a node");
}

std::unexpected<Error> wrong_syntax(std::string hint) {
    return contract::fail(sqlstate::kSyntaxError, "syntax error", std::move(hint));
}

/// Truncates an overlong channel name, as PostgreSQL does.
std::optional<std::string> take_channel(SqlReader& reader) {
    const SqlToken token = reader.peek();
    if (!reader.take_name()) return std::nullopt;
    std::string name = token.value();
    std::size_t size = std::min(name.size(), contract::kChannelBytesMax);
    while (size > 0 && size < name.size() && !begins_character(name[size])) --size;
    name.resize(size);
    return name;
}

/// SET ROLE and SET SESSION AUTHORIZATION accept only the authenticated user, because the session's
/// engine was chosen by that user's privileges. Returns null for other statements.
StatementPtr prepare_set_role(contract::Session& session, SqlReader reader, bool is_reset) {
    const auto take_subject = [&] {
        return reader.take({"role"}) || reader.take({"session", "authorization"});
    };
    if (!take_subject() &&
        !((reader.take({"session"}) || reader.take({"local"})) && take_subject()))
        return nullptr;
    if (reader.peek().is_sign('.')) return nullptr;
    (void)(reader.take({"to"}) || reader.take_sign('='));
    const bool is_own = is_reset || reader.peek().is("default") || reader.peek().value() == "none";
    return command(
        session, is_reset ? "RESET" : "SET",
        [&session, is_own, name = reader.peek().value()]() -> Done {
            if (is_own) return {};
            DLOG_TRY_ASSIGN(contract::Node* const node, node_of(session));
            DLOG_TRY_ASSIGN(const contract::SessionInfo own, node->own_session());
            if (own.user == name) return {};
            return std::unexpected(Error{
                .sqlstate = sqlstate::kFeatureNotSupported,
                .message = "cannot switch the session to role \"" + name + "\"",
                .detail =
                    "A session always has the privileges of its user and all of that user's roles.",
                .hint = "Connect as another user to get other privileges."});
        });
}

/// Returns the values of a query's first column that are not NULL.
Result<std::vector<std::string>> select_texts(contract::Session& session, const std::string& sql) {
    std::vector<std::string> texts;
    DLOG_TRY_ASSIGN(const auto select, session.prepare(sql));
    DLOG_TRY_ASSIGN(const auto rows, select->run({}));
    for (;;) {
        DLOG_TRY_ASSIGN(const contract::Chunk* const chunk, rows->next());
        if (chunk == nullptr) return texts;
        for (std::size_t row = 0; row < chunk->row_count; ++row)
            if (!chunk->columns[0].is_null_at(row))
                texts.emplace_back(chunk->columns[0].at<std::string_view>(row));
    }
}

/// Resolves the statement's names. In a transaction, also lists the targets that it sees.
Done resolve_targets(contract::Session& session, const grants::Privileges& privileges,
                     contract::AccessChange& change) {
    const auto literal = [](std::string_view text) { return in_quotes(text, '\''); };
    for (const grants::Names& parts : privileges.names) {
        if (parts.back() == kNotificationsTopicName) {
            change.topics.push_back(parts.back());
            continue;
        }
        DLOG_TRY_ASSIGN(
            const auto found,
            select_texts(session, "SELECT dlog_granted_topic(" + literal(privileges.kind) + ", " +
                                      joined(parts, ", ", literal) + ')'));
        // The node decides whether a database exists, because the user may be unable to describe
        // it.
        if (found.empty() && privileges.kind == "database")
            change.topics.push_back(names::database_topic(parts[0]));
        if (found.empty() && privileges.kind == "relation")
            return contract::fail(sqlstate::kUndefinedTable,
                                  in_quotes(parts.back(), '"') + " is not a stored relation");
        if (found.empty()) continue;
        change.topics.push_back(found[0]);
        if (!change.seen_tables) continue;
        if (privileges.kind == "relation")
            DLOG_TRY(session.prepare("SELECT 1 FROM public." + in_quotes(found[0], '"')));
        change.seen_tables->push_back(found[0]);
    }
    if (!change.seen_tables || privileges.target != grants::Target::kAllTables) return {};
    DLOG_TRY_ASSIGN(
        const auto tables,
        select_texts(
            session,
            "SELECT table_name FROM duckdb_tables() WHERE NOT temporary AND NOT internal "
            "UNION SELECT view_name FROM duckdb_views() WHERE NOT temporary AND NOT internal"));
    change.seen_tables->insert(change.seen_tables->end(), tables.begin(), tables.end());
    return {};
}

}  // namespace

Result<StatementPtr> NodeStatements::prepare(contract::Session& session, const SqlToken& first,
                                             std::string_view text) {
    if (first.is("select") || first.is("insert") || first.is("update")) return nullptr;
    SqlReader rest(text);
    rest.skip();
    if (first.is("listen") || first.is("unlisten"))
        return prepare_listen(session, rest, first.is("listen"));
    if (first.is("notify")) return prepare_notify(session, rest);
    if (first.is("set") || first.is("reset"))
        return prepare_set_role(session, rest, first.is("reset"));
    DLOG_TRY_ASSIGN(std::optional<grants::Statement> statement, grants::parse_statement(text));
    if (!statement) return nullptr;
    const std::string_view tag = statement->tag;
    return command(session, tag,
                   [this, &session, statement = *std::move(statement), text = std::string(text)] {
                       return change_access(session, statement, text);
                   });
}

Result<StatementPtr> NodeStatements::prepare_listen(contract::Session& session, SqlReader reader,
                                                    bool is_on) {
    const bool is_all = !is_on && reader.take_sign('*');
    const std::optional<std::string> channel = is_all ? std::string() : take_channel(reader);
    if (!channel || !reader.is_at_end()) return wrong_syntax("LISTEN channel, or UNLISTEN channel");
    if (!is_on) {
        return command(session, "UNLISTEN", [this, &session, is_all, channel]() -> Done {
            if (session.node() == nullptr) return {};
            return add({is_all ? Pending::Kind::kUnlistenAll : Pending::Kind::kUnlisten, *channel});
        });
    }
    return command(session, "LISTEN", [this, &session, channel]() -> Done {
        DLOG_TRY_ASSIGN(contract::Node* const node, node_of(session));
        const bool is_new = !node->is_listening(*channel);
        DLOG_TRY(add({is_new ? Pending::Kind::kListen : Pending::Kind::kListenAgain, *channel}));
        return is_new ? node->set_listening(*channel, true) : Done();
    });
}

Result<StatementPtr> NodeStatements::prepare_notify(contract::Session& session, SqlReader reader) {
    std::array<std::optional<std::string>, 2> values = {take_channel(reader), std::string()};
    if (reader.take_sign(',')) {
        if (reader.peek().kind != SqlToken::Kind::kString) values[1].reset();
        if (values[1]) values[1] = reader.peek().value();
        reader.skip();
    }
    if (!values[0] || !values[1] || !reader.is_at_end()) {
        return wrong_syntax(
            "NOTIFY channel, 'payload'. The function pg_notify takes any expressions.");
    }
    return command(session, "NOTIFY", [&session, values]() -> Done {
        DLOG_TRY_ASSIGN(const auto select, session.prepare("SELECT pg_notify($1, $2)"));
        DLOG_TRY(run_to_end(*select, values));
        return {};
    });
}

Done NodeStatements::change_access(contract::Session& session, const grants::Statement& statement,
                                   const std::string& text) {
    DLOG_TRY(node_of(session));
    const bool is_alone = session.transaction() == TransactionState::kNone;
    if (client_.setting(is_alone ? "default_transaction_read_only" : "transaction_read_only") ==
        "on") {
        return contract::fail(
            sqlstate::kReadOnlySqlTransaction,
            "cannot execute " + std::string(statement.tag) + " in a read-only transaction");
    }
    contract::AccessChange change{.text = text};
    if (!is_alone) change.seen_tables.emplace();
    if (const auto* const privileges = std::get_if<grants::Privileges>(&statement.action))
        DLOG_TRY(resolve_targets(session, *privileges, change));
    DLOG_TRY_ASSIGN(std::vector<Error> warnings, session.change_access(change));
    for (Error& warning : warnings) client_.notice(std::move(warning));
    return {};
}

Done NodeStatements::add(Pending pending) {
    if (pending_.size() == kPendingMax) {
        return contract::fail(sqlstate::kProgramLimitExceeded,
                              "too many LISTEN or UNLISTEN commands in one transaction");
    }
    pending_.push_back(std::move(pending));
    return {};
}

void NodeStatements::begin_statement(contract::Session& session, std::string_view text) {
    if (contract::Node* const node = session.node()) node->note_statement(text);
}

Done NodeStatements::end_statement(contract::Session& session, std::string_view tag,
                                   std::string_view text) {
    contract::Node* const node = session.node();
    if (node == nullptr) return {};
    has_failed_ = false;
    if (tag == "DISCARD ALL") {
        DLOG_TRY(add({Pending::Kind::kUnlistenAll}));
        DLOG_TRY(node->unlock_all(false));
    }
    const bool is_rollback = tag == "ROLLBACK";
    if (session.transaction() == TransactionState::kNone)
        return end_transaction(*node, !is_rollback);
    bool is_to_savepoint = false;
    for (SqlReader reader(is_rollback ? text : ""); !reader.is_at_end(); reader.skip()) {
        is_to_savepoint = is_to_savepoint || reader.peek().is("to");
    }
    // The transaction ended, and AND CHAIN has started the next one.
    if (tag == "COMMIT" || (is_rollback && !is_to_savepoint))
        return end_transaction(*node, !is_rollback);
    if (!pending_.empty()) follow_savepoints(*node, tag, text);
    return {};
}

void NodeStatements::follow_savepoints(contract::Node& node, std::string_view tag,
                                       std::string_view text) {
    if (tag != "SAVEPOINT" && tag != "RELEASE" && tag != "ROLLBACK") return;
    std::string name;
    for (SqlReader reader(text); !reader.is_at_end(); reader.skip()) name = reader.peek().value();
    if (tag == "SAVEPOINT") return void(savepoints_.emplace_back(name, pending_.size()));
    // A savepoint missing from this list was set before any action was pending.
    while (!savepoints_.empty() && savepoints_.back().first != name) savepoints_.pop_back();
    if (tag == "ROLLBACK")
        return take_back(node, savepoints_.empty() ? 0 : savepoints_.back().second);
    if (!savepoints_.empty()) savepoints_.pop_back();
}

void NodeStatements::take_back(contract::Node& node, std::size_t count) {
    for (; pending_.size() > count; pending_.pop_back()) {
        // This call fails only if the session has ended.
        if (pending_.back().kind == Pending::Kind::kListen)
            (void)node.set_listening(pending_.back().channel, false);
    }
}

Done NodeStatements::end_transaction(contract::Node& node, bool is_committed) {
    if (pending_.empty()) return node.unlock_all(true);
    if (!is_committed) take_back(node, 0);
    savepoints_.clear();
    std::set<std::string> left;
    std::optional<std::set<std::string>> kept;  // the channels to keep after UNLISTEN *
    for (const Pending& pending : std::exchange(pending_, {})) {
        if (pending.kind == Pending::Kind::kUnlistenAll) {
            kept.emplace();
        } else if (pending.kind == Pending::Kind::kUnlisten) {
            left.insert(pending.channel);
        } else {
            left.erase(pending.channel);
            if (kept) kept->insert(pending.channel);
        }
    }
    for (const std::string& channel : kept ? node.channels() : std::vector<std::string>()) {
        if (!kept->contains(channel)) left.insert(channel);
    }
    for (const std::string& channel : left) (void)node.set_listening(channel, false);
    return node.unlock_all(true);
}

void NodeStatements::fail(contract::Session& session) {
    has_failed_ = true;
    contract::Node* const node = session.node();
    if (node != nullptr && session.transaction() == TransactionState::kNone)
        (void)end_transaction(*node, false);
}

Done NodeStatements::rest(contract::Session& session) {
    using contract::SessionPhase;
    contract::Node* const node = session.node();
    if (node == nullptr) return {};
    const std::string application = client_.setting("application_name").value_or("");
    const TransactionState state = session.transaction();
    if (state != TransactionState::kNone) {
        node->note_idle(state == TransactionState::kOpen ? SessionPhase::kInTransaction
                                                         : SessionPhase::kInFailedTransaction,
                        application);
        return {};
    }
    const Done ended = end_transaction(*node, !std::exchange(has_failed_, false));
    node->note_idle(SessionPhase::kIdle, application);
    return ended;
}

}  // namespace dlog::backend
