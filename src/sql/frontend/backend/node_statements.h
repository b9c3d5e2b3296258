/// Statements that the node executes: LISTEN, NOTIFY, and role and privilege commands.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/sql_reader.h"
#include "contract/client.h"
#include "contract/engine.h"
#include "contract/node.h"

namespace dlog::grants {
struct Statement;
}

namespace dlog::backend {

/// Also runs the node's end-of-transaction actions and reports session activity to the node. Not
/// thread-safe. It outlives its statements.
class NodeStatements {
  public:
    using Done = contract::Result<void>;
    using StatementPtr = std::shared_ptr<contract::Statement>;

    /// `client` must outlive this object.
    explicit NodeStatements(contract::Client& client) : client_(client) {}

    /// Returns null for other statements. `first` is the first token of the text.
    [[nodiscard]] contract::Result<StatementPtr> prepare(contract::Session& session,
                                                         const SqlToken& first,
                                                         std::string_view text);

    /// Called when a statement, or a message that executes one, starts.
    static void begin_statement(contract::Session& session, std::string_view text);
    /// Called after a statement succeeds. It may have ended a transaction or rolled back to a
    /// savepoint.
    [[nodiscard]] Done end_statement(contract::Session& session, std::string_view tag,
                                     std::string_view text);
    /// Called after a statement fails.
    void fail(contract::Session& session);
    /// Called just before the session sends ReadyForQuery.
    [[nodiscard]] Done rest(contract::Session& session);

  private:
    /// An action deferred to the end of the transaction. LISTEN takes effect immediately, so that
    /// the transaction's own notifications are delivered, and a rollback undoes it.
    struct Pending {
        enum class Kind : std::uint8_t { kListen, kListenAgain, kUnlisten, kUnlistenAll };
        Kind kind;
        std::string channel = {};
    };

    [[nodiscard]] contract::Result<StatementPtr> prepare_listen(contract::Session& session,
                                                                SqlReader reader, bool is_on);
    [[nodiscard]] contract::Result<StatementPtr> prepare_notify(contract::Session& session,
                                                                SqlReader reader);
    [[nodiscard]] Done change_access(contract::Session& session, const grants::Statement& statement,
                                     const std::string& text);
    [[nodiscard]] Done add(Pending pending);
    void follow_savepoints(contract::Node& node, std::string_view tag, std::string_view text);
    /// Undoes all but the first `count` entries of `pending_`.
    void take_back(contract::Node& node, std::size_t count);
    [[nodiscard]] Done end_transaction(contract::Node& node, bool is_committed);

    contract::Client& client_;
    std::vector<Pending> pending_;
    /// The savepoints that were set while actions were pending, each with the size of `pending_` at
    /// that time.
    std::vector<std::pair<std::string, std::size_t>> savepoints_;
    bool has_failed_ = false;
};

}  // namespace dlog::backend
