/// The statements that a session's node answers: LISTEN and NOTIFY, roles and privileges.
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

/// It also does what the node has to do when a transaction ends, and tells it what the session
/// does. For one thread at a time. It outlives its statements.
class NodeStatements {
  public:
    using Done = contract::Result<void>;
    using StatementPtr = std::shared_ptr<contract::Statement>;

    /// `client` outlives it.
    explicit NodeStatements(contract::Client& client) : client_(client) {}

    /// Returns null for other statements. `first` is the first token of the text.
    [[nodiscard]] contract::Result<StatementPtr> prepare(contract::Session& session,
                                                       const SqlToken& first,
                                                       std::string_view text);

    /// A statement begins, or a message that executes one.
    static void begin_statement(contract::Session& session, std::string_view text);
    /// A statement has succeeded. It may have ended a transaction, or gone back to a savepoint.
    [[nodiscard]] Done end_statement(contract::Session& session, std::string_view tag,
                                     std::string_view text);
    /// A statement has failed.
    void fail(contract::Session& session);
    /// The session is about to tell its client that it is ready.
    [[nodiscard]] Done rest(contract::Session& session);

  private:
    /// An action that waits for the end of its transaction. LISTEN begins at once, so that the
    /// transaction's own notifications come, and is taken back by a rollback.
    struct Pending {
        enum class Kind : std::uint8_t { kListen, kListenAgain, kUnlisten, kUnlistenAll, kAccess };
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
    [[nodiscard]] std::int32_t access_count() const;
    void follow_savepoints(contract::Node& node, std::string_view tag, std::string_view text);
    /// Takes back all but the first `count` of `pending_`.
    void take_back(contract::Node& node, std::size_t count);
    [[nodiscard]] Done end_transaction(contract::Node& node, bool is_committed);

    contract::Client& client_;
    std::vector<Pending> pending_;
    /// The savepoints set while actions were pending, each with the size of `pending_` then.
    std::vector<std::pair<std::string, std::size_t>> savepoints_;
    bool has_staged_access_ = false;
    bool has_failed_ = false;
};

}  // namespace dlog::backend
