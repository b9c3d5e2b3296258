// BEGIN, COMMIT, savepoints and transaction modes. The engine executes them. This file keeps
// session settings and cursors in sync, and warns about statements that have no effect.
#include <algorithm>
#include <functional>
#include <utility>

#include "backend/backend.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "statements/parser/transactions.h"

namespace dlog::backend {

using contract::TransactionCommand;
using contract::TransactionModes;
using contract::TransactionState;

namespace {

constexpr std::string_view kIsolation = "transaction_isolation";
constexpr std::string_view kReadOnly = "transaction_read_only";
constexpr std::string_view kDeferrable = "transaction_deferrable";

/// The command tag is known only after execution: COMMIT of an aborted transaction is a ROLLBACK.
class TransactionStatement final : public contract::Statement {
  public:
    using Run = std::function<contract::Result<std::string_view>()>;

    TransactionStatement(std::string_view tag, Run run) : tag_(tag), run_(std::move(run)) {}
    [[nodiscard]] std::string_view tag() const override { return tag_; }
    [[nodiscard]] std::span<const contract::Column> parameters() const override { return {}; }
    [[nodiscard]] std::span<const contract::Column> columns() const override { return {}; }
    [[nodiscard]] contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> /*values*/) override {
        DLOG_TRY_ASSIGN(tag_, run_());
        return std::make_unique<NoRows>();
    }

  private:
    struct NoRows final : contract::Rows {
        [[nodiscard]] contract::Result<const contract::Chunk*> next() override { return nullptr; }
        [[nodiscard]] std::uint64_t affected() const override { return 0; }
    };

    std::string_view tag_;
    const Run run_;
};

contract::Error needs_block(std::string_view command) {
    return {.sqlstate = sqlstate::kNoActiveSqlTransaction,
            .message = std::string(command) + " can only be used in transaction blocks"};
}

/// Stores the specified modes in the settings, as session defaults or for the open transaction.
Backend::Done show_modes(SessionClient& client, const TransactionModes& modes, bool as_defaults) {
    const auto set = [&](std::string_view name, std::string_view value) {
        return client.set((as_defaults ? "default_" : "") + std::string(name), value, !as_defaults);
    };
    if (!modes.isolation.empty()) DLOG_TRY(set(kIsolation, modes.isolation));
    if (modes.is_read_only) DLOG_TRY(set(kReadOnly, *modes.is_read_only ? "on" : "off"));
    if (modes.is_deferrable) DLOG_TRY(set(kDeferrable, *modes.is_deferrable ? "on" : "off"));
    return {};
}

TransactionModes shown_modes(SessionClient& client) {
    return {.isolation = client.setting(kIsolation).value_or(""),
            .is_read_only = client.setting(kReadOnly) == "on",
            .is_deferrable = client.setting(kDeferrable) == "on"};
}

std::size_t bytes_of(const wire::Settings::Changes& changes) {
    std::size_t bytes = 0;
    for (const auto* const values : {&changes.of_session, &changes.of_transaction}) {
        for (const auto& setting : *values) {
            bytes += sizeof(setting) + setting.first.size() + setting.second.size();
        }
    }
    return bytes;
}

}  // namespace

contract::Result<std::shared_ptr<contract::Statement>> Backend::transaction_statement(
    std::string_view text) {
    DLOG_TRY_ASSIGN(auto command, parser::parse_transaction_command(text));
    if (!command || command->kind == TransactionCommand::Kind::kLock) return nullptr;
    const std::string_view tag = command->tag;
    return std::make_shared<TransactionStatement>(
        tag, [this, what = *std::move(command)]() -> contract::Result<std::string_view> {
            detach_rows();
            if (what.kind == TransactionCommand::Kind::kCommit ||
                what.kind == TransactionCommand::Kind::kRollback)
                return finish(what);
            if (what.kind != TransactionCommand::Kind::kRollbackTo) DLOG_TRY(expect_no_failure());
            if (what.kind == TransactionCommand::Kind::kSetDefaults) {
                DLOG_TRY(show_modes(client_, what.modes, true));
            } else if (what.kind == TransactionCommand::Kind::kBegin) {
                DLOG_TRY(begin(what.modes));
            } else if (what.kind == TransactionCommand::Kind::kSetModes) {
                DLOG_TRY(set_modes(what.modes));
            } else {
                DLOG_TRY(use_savepoint(what));
            }
            return what.tag;
        });
}

bool Backend::is_in_block() const {
    return !is_implicit_ && session_->transaction() != TransactionState::kNone;
}

Backend::Done Backend::begin(const TransactionModes& modes) {
    if (is_in_block()) {
        client_.notice({.sqlstate = sqlstate::kActiveSqlTransaction,
                        .message = "there is already a transaction in progress"});
    }
    DLOG_TRY(run_text(*session_, "BEGIN" + modes.text()));
    client_.begin_transaction();
    return show_modes(client_, modes, false);
}

Backend::Done Backend::set_modes(const TransactionModes& modes) {
    if (session_->transaction() == TransactionState::kNone) {
        if (!has_more_statements_) {
            client_.notice(needs_block("SET TRANSACTION"));
            return {};
        }
        is_implicit_ = true;
    }
    // In the engine, a second BEGIN changes the modes of the open transaction.
    DLOG_TRY(run_text(*session_, "BEGIN" + modes.text()));
    client_.begin_transaction();
    return show_modes(client_, modes, false);
}

bool Backend::is_mode(std::string_view setting) {
    return setting == kIsolation || setting == kReadOnly || setting == kDeferrable;
}

Backend::Done Backend::set_mode(std::string_view setting, const std::optional<std::string>& value) {
    if (value) {
        DLOG_TRY(client_.set(setting, *value, true));
    } else {
        DLOG_TRY(client_.set(setting, *client_.setting("default_" + std::string(setting)), true));
    }
    if (session_->transaction() == TransactionState::kNone && !has_more_statements_) return {};
    detach_rows();
    return set_modes(shown_modes(client_));
}

contract::Result<std::string_view> Backend::finish(const TransactionCommand& command) {
    std::string text(command.tag);
    if (command.is_chained) text += " AND CHAIN";
    if (!is_in_block()) {
        if (command.is_chained) return unexpected(needs_block(text));
        client_.notice({.sqlstate = sqlstate::kNoActiveSqlTransaction,
                        .message = "there is no transaction in progress"});
    }
    const TransactionModes modes = command.is_chained ? shown_modes(client_) : TransactionModes();
    DLOG_TRY_ASSIGN(const auto statement, session_->prepare(text));
    DLOG_TRY(run_to_end(*statement, {}));
    const bool is_committed = statement->tag() == "COMMIT";
    if (command.is_chained) {
        end_transaction(is_committed);
        DLOG_TRY(show_modes(client_, modes, false));
    }
    return is_committed ? "COMMIT" : "ROLLBACK";
}

Backend::Done Backend::use_savepoint(const TransactionCommand& command) {
    const std::string verb = command.kind == TransactionCommand::Kind::kSavepoint ? "SAVEPOINT"
                             : command.kind == TransactionCommand::Kind::kRelease
                                 ? "RELEASE SAVEPOINT"
                                 : "ROLLBACK TO SAVEPOINT";
    if (!is_in_block()) return unexpected(needs_block(verb));
    const std::string text = verb + ' ' + in_quotes(command.savepoint, '"');
    if (command.kind == TransactionCommand::Kind::kSavepoint) {
        DLOG_TRY_ASSIGN(Savepoint savepoint, new_savepoint(command.savepoint));
        DLOG_TRY(run_text(*session_, text));
        savepoints_.push_back(std::move(savepoint));
        return {};
    }
    const auto found =
        std::find_if(savepoints_.rbegin(), savepoints_.rend(),
                     [&](const Savepoint& one) { return one.name == command.savepoint; });
    // The engine discards later savepoints even if the rollback fails.
    if (found != savepoints_.rend()) savepoints_.erase(found.base(), savepoints_.end());
    DLOG_TRY(run_text(*session_, text));
    if (savepoints_.empty()) return {};
    if (command.kind == TransactionCommand::Kind::kRelease) {
        const bool was_read_only = savepoints_.back().is_read_only;
        savepoints_.pop_back();
        if (!was_read_only && client_.setting(kReadOnly) == "on")
            DLOG_TRY(client_.set(kReadOnly, "off", true));
        return {};
    }
    const Savepoint& savepoint = savepoints_.back();
    client_.restore(*savepoint.settings);
    std::erase_if(portals_, [&](const auto& entry) {
        return !entry.first.empty() && !std::ranges::binary_search(savepoint.portals, entry.first);
    });
    return {};
}

contract::Result<Backend::Savepoint> Backend::new_savepoint(const std::string& name) {
    Savepoint savepoint = {.name = name, .is_read_only = client_.setting(kReadOnly) == "on"};
    wire::Settings::Changes now = client_.changes();
    if (!savepoints_.empty()) {
        savepoint.settings = savepoints_.back().settings;
        savepoint.bytes = savepoints_.back().bytes;
    }
    if (!savepoint.settings || savepoint.settings->of_session != now.of_session ||
        savepoint.settings->of_transaction != now.of_transaction) {
        savepoint.bytes += bytes_of(now);
        savepoint.settings = std::make_shared<const wire::Settings::Changes>(std::move(now));
    }
    for (const auto& [portal, rows] : portals_) {
        if (portal.empty()) continue;
        savepoint.portals.push_back(portal);
        savepoint.bytes += sizeof(portal) + portal.size();
    }
    if (savepoint.bytes <= kHeldBytesMax) return savepoint;
    return contract::fail(sqlstate::kProgramLimitExceeded,
                          "this transaction has too many savepoints", "RELEASE unused savepoints.");
}

}  // namespace dlog::backend
