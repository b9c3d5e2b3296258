#include "statements/parser/transactions.h"

#include <pg_query.h>

#include <algorithm>
#include <string>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/result.h"
#include "base/sql_reader.h"
#include "base/sqlstate.h"
#include "statements/parser/tokens.h"

namespace dlog::parser {
namespace {

using contract::Error;
using contract::TransactionCommand;
using nlohmann::json;
using Kind = TransactionCommand::Kind;

struct Form {
    std::string_view name;
    Kind kind;
    std::string_view tag;
};
constexpr Form kForms[] = {{"TRANS_STMT_BEGIN", Kind::kBegin, "BEGIN"},
                           {"TRANS_STMT_START", Kind::kBegin, "START TRANSACTION"},
                           {"TRANS_STMT_COMMIT", Kind::kCommit, "COMMIT"},
                           {"TRANS_STMT_ROLLBACK", Kind::kRollback, "ROLLBACK"},
                           {"TRANS_STMT_SAVEPOINT", Kind::kSavepoint, "SAVEPOINT"},
                           {"TRANS_STMT_RELEASE", Kind::kRelease, "RELEASE"},
                           {"TRANS_STMT_ROLLBACK_TO", Kind::kRollbackTo, "ROLLBACK"},
                           {"TRANSACTION", Kind::kSetModes, "SET"},
                           {"SESSION CHARACTERISTICS", Kind::kSetDefaults, "SET"},
                           {"", Kind::kLock, "LOCK TABLE"}};

/// `level` counts PostgreSQL's modes from 1, ACCESS SHARE (PostgreSQL 15 §13.3.1).
std::optional<contract::LockMode> lock_mode_of(int level) {
    using enum contract::LockMode;
    if (level <= 1) return std::nullopt;
    if (level == 2) return kIntentionShared;
    if (level <= 4) return kIntentionExclusive;
    if (level == 5) return kShared;
    return level == 6 ? kSharedIntentionExclusive : kExclusive;
}

/// Every transaction has two of these statements, and the parse tree costs more than they do.
std::optional<TransactionCommand> one_word_command(SqlReader reader) {
    std::optional<TransactionCommand> command;
    if (reader.take({"begin"}))
        command = {.kind = Kind::kBegin, .tag = "BEGIN"};
    else if (reader.take({"commit"}) || reader.take({"end"}))
        command = {.kind = Kind::kCommit, .tag = "COMMIT"};
    else if (reader.take({"rollback"}))
        command = {.kind = Kind::kRollback, .tag = "ROLLBACK"};
    return reader.is_at_end() ? command : std::nullopt;
}

/// Other statements may be in DuckDB's dialect.
bool is_command(SqlReader reader) {
    for (const auto* verb :
         {"begin", "start", "commit", "end", "rollback", "abort", "savepoint", "release", "lock"})
        if (reader.peek().is(verb)) return true;
    if (!reader.take({"set"})) return false;
    (void)(reader.take({"session"}) || reader.take({"local"}));
    return reader.take({"transaction"}) || reader.take({"characteristics"});
}

/// Returns the statement's members. libpg_query omits those that are false, zero or empty.
contract::Result<json> parse_tree(std::string_view text) {
    // The parse tree is many times larger than the text, and its memory is not tracked.
    constexpr std::size_t kBytesMax = 256 << 10;
    if (text.size() > kBytesMax)
        return contract::fail(sqlstate::kProgramLimitExceeded, "the statement is too long");
    Error error{.sqlstate = sqlstate::kSyntaxError, .message = "expected one statement in UTF-8"};
    if (split_statements(text).size() != 1) return std::unexpected(error);
    const PgQueryParseResult parsed = pg_query_parse(std::string(text).c_str());
    json tree;
    if (parsed.error == nullptr) {
        tree = json::parse(parsed.parse_tree, nullptr, false);
    } else {
        error.message = parsed.error->message;
        error.position = static_cast<std::uint32_t>(parsed.error->cursorpos);
    }
    pg_query_free_parse_result(parsed);
    if (!tree.is_object() || tree["stmts"].size() != 1) return std::unexpected(error);
    return std::move(tree["stmts"][0]["stmt"].front());
}

contract::TransactionModes modes_in(json& options) {
    contract::TransactionModes modes;
    for (json& option : options) {
        const json& name = option["DefElem"]["defname"];
        json& value = option["DefElem"]["arg"]["A_Const"];
        if (name == "transaction_isolation") modes.isolation = value["sval"].value("sval", "");
        if (name == "transaction_read_only") modes.is_read_only = value["ival"]["ival"] == 1;
        if (name == "transaction_deferrable") modes.is_deferrable = value["ival"]["ival"] == 1;
    }
    return modes;
}

/// Re-reads the name from the text: the tree truncates names to 63 bytes, and topics have longer
/// ones.
contract::Result<TransactionCommand::TableName> table_at(std::string_view text,
                                                         std::size_t location, NameSource* source) {
    const names::Parts parts = Tokens(text.substr(location)).parts();
    TransactionCommand::TableName table{.schema = parts.size() > 1 ? parts.end()[-2] : "",
                                        .name = parts.back()};
    if (source == nullptr) return table;
    DLOG_TRY_ASSIGN(const auto topic, source->binder().full_name(names::Kind::kRelation,
                                                                 names::Role::kTarget, parts));
    if (topic) table = {.schema = std::string(names::kPublic), .name = *topic};
    return table;
}

}  // namespace

contract::Result<std::optional<TransactionCommand>> parse_transaction_command(std::string_view text,
                                                                              NameSource* source) {
    if (!is_command(SqlReader(text))) return std::nullopt;
    if (auto command = one_word_command(SqlReader(text))) return command;
    DLOG_TRY_ASSIGN(json node, parse_tree(text));
    const bool is_set = node.contains("name");
    const std::string name = node.value(is_set ? "name" : "kind", "");
    if (name == "TRANSACTION SNAPSHOT")
        return contract::fail(sqlstate::kFeatureNotSupported,
                              "importing another transaction's snapshot is not supported");
    if (name.ends_with("_PREPARED"))
        return contract::fail(sqlstate::kFeatureNotSupported,
                              "prepared transactions are not supported",
                              "End the transaction in the session that began it.");
    const auto* const form = std::ranges::find(kForms, name, &Form::name);
    if (form == std::end(kForms)) return std::nullopt;
    TransactionCommand command{.kind = form->kind,
                               .tag = form->tag,
                               .modes = modes_in(node[is_set ? "args" : "options"]),
                               .is_chained = node.contains("chain"),
                               .savepoint = node.value("savepoint_name", ""),
                               .lock_mode = lock_mode_of(node.value("mode", 0)),
                               .is_nowait = node.contains("nowait")};
    for (const json& table : node["relations"]) {
        DLOG_TRY_ASSIGN(command.tables.emplace_back(),
                        table_at(text, table.front().value("location", 0U), source));
    }
    return command;
}

}  // namespace dlog::parser
