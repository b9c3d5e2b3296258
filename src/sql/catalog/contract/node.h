/// Session requests that only the node can serve: advisory locks, other sessions, notifications,
/// roles and privileges.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"
#include "contract/locking/mode.h"
#include "contract/pause.h"

namespace dlog::contract {

/// An advisory lock. Keys given as two 32-bit numbers are distinct from 64-bit keys.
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

/// A lock on a table that a session holds, or a lock on a table or a row that it waits for.
struct TableLock {
    std::string table;
    locking::Mode mode = locking::Mode::kExclusive;
    bool is_row = false;
    std::int64_t waits_since_ms = 0;  ///< 0 if the session holds it
};

enum class SessionPhase : std::int8_t {
    kUnknown,  ///< The session's engine has not responded.
    kActive,
    kIdle,
    kInTransaction,
    kInFailedTransaction,
};

/// A session's activity, as its engine reports it. Times are microseconds since 1970; 0 is unset.
struct Activity {
    /// Strings are truncated to this size.
    static constexpr std::size_t kTextBytesMax = 1023;

    SessionPhase phase = SessionPhase::kUnknown;
    std::string application = {};
    std::string statement = {};  ///< the running or most recent statement
    std::int64_t transaction_start_us = 0;
    std::int64_t statement_start_us = 0;
    std::int64_t change_us = 0;
};

/// The endpoints of a client connection. An empty host or port 0 means unknown.
struct Addresses {
    std::string client_host = {};
    std::int32_t client_port = 0;
    std::string server_host = {};
    std::int32_t server_port = 0;
};

/// A session on this node. If `is_hidden`, only `process` and possibly `user` are set.
struct SessionInfo {
    std::int32_t process = 0;
    std::string user = {};
    std::int32_t user_oid = 0;
    bool is_hidden = false;
    Addresses addresses = {};
    std::int64_t start_ms = 0;
    bool waits_for_lock = false;
    std::vector<std::int32_t> blockers = {};  ///< process IDs of the sessions that block it
    std::vector<TableLock> table_locks = {};
    Activity activity = {};
    /// Empty for the default database, and "?" for one that the viewer may not describe.
    std::string database = {};
};

/// The role that owns all tables.
inline constexpr std::int32_t kOwnerOid = 10;
inline constexpr std::string_view kOwnerName = "dlog";

/// A user, a role or a group.
struct Role {
    std::string name;
    std::int32_t oid = 0;
    bool is_super = false;  ///< It may change ACLs, and so grant itself any privilege.
    bool can_login = false;
    std::vector<std::int32_t> member_of = {};
};

/// The privileges of one user or role on one topic.
struct TablePrivileges {
    std::string table;
    std::string grantee = {};  ///< only in `Node::grants`
    bool may_read = false;
    bool may_write = false;
    bool may_empty = false;  ///< TRUNCATE
};

/// The privileges of one user or role on the topics that are visible to the session.
struct UserPrivileges {
    bool may_create = false;
    /// The topics of the schemas and databases in which it may create tables.
    std::vector<std::string> creatable = {};
    std::vector<TablePrivileges> tables = {};
};

/// A statement about roles or privileges (statements/grants/statement.h).
struct AccessChange {
    std::string text;
    /// The number of the transaction's earlier access changes. `StagedLog` sets it.
    std::int32_t earlier_count = 0;
    /// Inside a transaction, the tables visible to it that the statement could refer to. The node
    /// does not learn of new tables until the commit.
    std::optional<std::vector<std::string>> seen_tables = {};
    /// See `grants::Privileges::topics`.
    std::vector<std::string> topics = {};
};

/// The arguments of a lease function (docs/guides/models/counters-ids-and-locks.md).
struct LeaseCall {
    std::int8_t operation = 0;  ///< a `primitives::Operation`
    std::string table = {};
    std::string name = {};
    std::string holder = {};
    std::string value = {};
    std::int64_t token = 0;
    std::int32_t ttl_ms = 0;
};

/// The header of a notification's record that holds the sender's process ID in decimal.
inline constexpr std::string_view kSenderHeader = "pid";
/// In a created database, a zero byte and the database's name follow the channel in the key.
inline std::string channel_key(const std::string& channel, std::string_view database) {
    return database.empty() ? channel : channel + '\0' + std::string(database);
}
inline constexpr std::size_t kChannelBytesMax = 63;
inline constexpr std::size_t kPayloadBytesMax = 7999;

/// The node as seen by one session. Requests are authorized as the session's user. Thread-safe;
/// calls block.
class Node {
  public:
    static constexpr std::int64_t kNoTimeLimit = INT32_MAX;

    virtual ~Node() = default;

    /// Returns false if the lock was not free within `wait_ms`. A session may take a lock several
    /// times.
    [[nodiscard]] virtual Result<bool> lock(const Lock& lock, bool is_for_transaction,
                                            std::int64_t wait_ms) = 0;
    /// Undoes one `lock`. Returns false if the session does not hold the lock at that level.
    [[nodiscard]] virtual Result<bool> unlock(const Lock& lock, bool is_for_transaction) = 0;
    /// Releases all transaction-level or all session-level locks. Free if none are held.
    [[nodiscard]] virtual Result<void> unlock_all(bool is_for_transaction) = 0;
    [[nodiscard]] virtual Result<std::vector<SessionLock>> locks() = 0;

    /// These two functions update the session's `Activity` locally, without contacting the node.
    virtual void note_statement(std::string_view text) = 0;
    virtual void note_idle(SessionPhase phase, std::string_view application) = 0;
    [[nodiscard]] virtual Result<std::vector<SessionInfo>> sessions() = 0;
    /// This session, without its activity.
    [[nodiscard]] virtual Result<SessionInfo> own_session() = 0;
    /// Cancels a session's statement or terminates the session. Returns false if it does not exist.
    [[nodiscard]] virtual Result<bool> signal(std::int32_t process, bool is_termination) = 0;

    /// Returns the session's `kNotificationsTopicName`, of which each tenant has its own, and
    /// creates it if it is missing. Fails if the user may not write to it.
    [[nodiscard]] virtual Result<std::string> prepare_to_notify() = 0;
    /// Starts or stops delivery of the channel's notifications to the client.
    [[nodiscard]] virtual Result<void> set_listening(const std::string& channel, bool is_on) = 0;
    [[nodiscard]] virtual bool is_listening(const std::string& channel) = 0;
    [[nodiscard]] virtual std::vector<std::string> channels() = 0;

    /// Returns the offsets whose change ends a `Pause`. A later snapshot includes every commit
    /// below them. Unlike a snapshot, this involves only the partitions' leaders.
    [[nodiscard]] virtual Result<std::vector<Pause::Watched>> offsets_of(
        std::vector<std::string> topics) = 0;
    /// Refreshes materialized views that the user may read, and all views that they read, at one
    /// new snapshot and each as its owner. Returns the text of a `live::Round`. After 40001, 55P03
    /// or 72000, the caller should try again.
    [[nodiscard]] virtual Result<std::string> refresh_views(std::vector<std::string> names) = 0;

    /// Compiles a WebAssembly module in a separate process. Fails with 55000 if it is invalid, or
    /// exceeds that process's memory or time. An engine may have only one such call at a time.
    [[nodiscard]] virtual Result<void> check_module(std::string_view bytecode) = 0;

    /// Returns the first of `count` consecutive Snowflake ids, or timestamps above `after`.
    [[nodiscard]] virtual Result<std::int64_t> generate(bool is_timestamp, std::int32_t count,
                                                        std::int64_t after) = 0;
    /// Takes effect immediately, outside any transaction. Returns the lease's fencing token, or 0
    /// if another holder has the lease.
    [[nodiscard]] virtual Result<std::int64_t> change_lease(const LeaseCall& call) = 0;

    // The next three functions include the first `staged_count` changes of `stage_access`.

    /// Returns the roles that are visible to the user, starting with the session's own.
    [[nodiscard]] virtual Result<std::vector<Role>> roles(std::int32_t staged_count) = 0;
    /// Returns the privileges that ACLs grant to the visible roles by name, or to "PUBLIC".
    [[nodiscard]] virtual Result<std::vector<TablePrivileges>> grants(
        std::int32_t staged_count) = 0;
    /// `role` is a name of `roles`, "public", or empty for the session itself.
    [[nodiscard]] virtual Result<UserPrivileges> privileges_of(const std::string& role,
                                                               std::int32_t staged_count) = 0;
    /// Validates the change and stages it for `Writer::change_access`. Returns its warnings.
    [[nodiscard]] virtual Result<std::vector<Error>> stage_access(const AccessChange& change) = 0;
};

}  // namespace dlog::contract
