/// The questions of a session that only its node can answer: locks, other sessions, notifications,
/// roles and rights.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"

namespace dlog::contract {

/// An advisory lock. A pair of 32-bit numbers is another key than the 64-bit number that it makes.
struct Lock {
    std::int64_t key = 0;
    bool is_pair = false;
    bool is_shared = false;

    auto operator<=>(const Lock&) const = default;
};

/// A lock that a session holds, or waits for.
struct SessionLock {
    Lock lock;
    std::int32_t process = 0;
    std::int64_t waits_since_ms = 0;  ///< 0 if the session holds it
};

enum class SessionPhase : std::int8_t {
    kUnknown,  ///< Its engine has not answered.
    kActive,
    kIdle,
    kInTransaction,
    kInFailedTransaction,
};

/// A session's work, as its engine tells it. Times are in microseconds since 1970; 0 is none.
struct Activity {
    /// Texts are cut to this size.
    static constexpr std::size_t kTextBytesMost = 1023;

    SessionPhase phase = SessionPhase::kUnknown;
    std::string application = {};
    std::string statement = {};  ///< the one that runs, or else the last
    std::int64_t transaction_start_us = 0;
    std::int64_t statement_start_us = 0;
    std::int64_t change_us = 0;
};

/// The two ends of a client's connection. An empty host and the port 0 are not known.
struct Addresses {
    std::string client_host = {};
    std::int32_t client_port = 0;
    std::string server_host = {};
    std::int32_t server_port = 0;
};

/// A session of the node. If it `is_hidden`, only its process is set, and perhaps its user.
struct SessionInfo {
    std::int32_t process = 0;
    std::string user = {};
    std::int32_t user_oid = 0;
    bool is_hidden = false;
    Addresses addresses = {};
    std::int64_t start_ms = 0;
    bool waits_for_lock = false;
    std::vector<std::int32_t> blockers = {};  ///< the processes of this node that it waits for
    Activity activity = {};
};

/// The role that owns all tables.
inline constexpr std::int32_t kOwnerOid = 10;
inline constexpr std::string_view kOwnerName = "dlog";

/// A user, a role or a group.
struct Role {
    std::string name;
    std::int32_t oid = 0;
    bool is_super = false;  ///< It may change the rules, and so give itself every right.
    bool can_login = false;
    std::vector<std::int32_t> member_of = {};
};

/// The rights of one user or role to one topic.
struct TableRights {
    std::string table;
    std::string grantee = {};  ///< only in `Node::grants`
    bool may_read = false;
    bool may_write = false;
    bool may_empty = false;  ///< TRUNCATE
};

/// The rights of one user or role to the topics that the session may know of.
struct UserRights {
    bool may_create = false;
    std::vector<TableRights> tables = {};
};

/// A statement about roles or privileges (grants/statement.h).
struct AccessChange {
    std::string text;
    /// The number of the session's earlier changes that still wait for their commit.
    std::int32_t earlier_count = 0;
    /// In a transaction: the tables that it sees, of those that the statement may mean. The node
    /// does not know them before the commit.
    std::optional<std::vector<std::string>> seen_tables = {};
};

/// Notifications are the records of this topic: the key is the channel, the value is the payload.
inline constexpr std::string_view kNotificationsTopic = "__notifications";
/// The header with the sender's process number, as decimal digits.
inline constexpr std::string_view kSenderHeader = "pid";
inline constexpr std::size_t kChannelBytesMost = 63;
inline constexpr std::size_t kPayloadBytesMost = 7999;

/// The node as one session sees it. The node decides by the session's user. May be called from any
/// thread; calls wait.
class Node {
  public:
    static constexpr std::int64_t kNoTimeLimit = INT32_MAX;

    virtual ~Node() = default;

    /// Returns false if the lock was not free within `wait_ms`. A session may take a lock several
    /// times.
    [[nodiscard]] virtual Result<bool> lock(const Lock& lock, bool is_for_transaction,
                                            std::int64_t wait_ms) = 0;
    /// Returns false if the session has not taken the lock, or only for its transaction.
    [[nodiscard]] virtual Result<bool> unlock(const Lock& lock) = 0;
    /// Releases all locks of the transaction, or all others. Costs nothing if there are none.
    [[nodiscard]] virtual Result<void> unlock_all(bool is_for_transaction) = 0;
    [[nodiscard]] virtual Result<std::vector<SessionLock>> locks() = 0;

    /// These two keep the session's `Activity`. They do not ask the node.
    virtual void note_statement(std::string_view text) = 0;
    virtual void note_rest(SessionPhase phase, std::string_view application) = 0;
    [[nodiscard]] virtual Result<std::vector<SessionInfo>> sessions() = 0;
    /// This session, without its activity.
    [[nodiscard]] virtual Result<SessionInfo> own_session() = 0;
    /// Cancels a session's statement, or ends the session. Returns false if there is no such one.
    [[nodiscard]] virtual Result<bool> signal(std::int32_t process, bool is_termination) = 0;

    /// Creates `kNotificationsTopic` if it is missing. The error: the user may not write to it.
    [[nodiscard]] virtual Result<void> prepare_to_notify() = 0;
    /// From now on the node sends the channel's notifications to the client, or no longer does.
    [[nodiscard]] virtual Result<void> set_listening(const std::string& channel, bool is_on) = 0;
    [[nodiscard]] virtual bool is_listening(const std::string& channel) = 0;
    [[nodiscard]] virtual std::vector<std::string> channels() = 0;

    /// Those that the user may know of. The first is the session's own.
    [[nodiscard]] virtual Result<std::vector<Role>> roles() = 0;
    /// The rights that rules give to these roles by name, or to everybody: "PUBLIC".
    [[nodiscard]] virtual Result<std::vector<TableRights>> grants() = 0;
    /// `role` is a name of `roles`, "public", or empty for the session itself.
    [[nodiscard]] virtual Result<UserRights> rights_of(const std::string& role) = 0;
    /// Checks the change, and keeps it for `commit_access`. Returns its warnings.
    [[nodiscard]] virtual Result<std::vector<Error>> stage_access(const AccessChange& change) = 0;
    /// Makes the first `count` changes that wait, and forgets all.
    [[nodiscard]] virtual Result<void> commit_access(std::int32_t count) = 0;
};

}  // namespace dlog::contract
