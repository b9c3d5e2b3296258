/// Transaction control statements, in all of PostgreSQL's forms.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/locks.h"

namespace dlog::contract {

inline constexpr std::string_view kRepeatableRead = "repeatable read";
inline constexpr std::string_view kSerializable = "serializable";

/// Modes that the statement does not specify are empty.
struct TransactionModes {
    std::string isolation = {};  ///< "read committed", as SHOW prints it
    std::optional<bool> is_read_only = {};
    std::optional<bool> is_deferrable = {};

    /// Returns the modes as written after BEGIN, each preceded by a space.
    [[nodiscard]] std::string text() const;
};

struct TransactionCommand {
    enum class Kind : std::uint8_t {
        kBegin,
        kCommit,
        kRollback,
        kSavepoint,
        kRelease,
        kRollbackTo,
        kSetModes,     ///< SET TRANSACTION
        kSetDefaults,  ///< SET SESSION CHARACTERISTICS AS TRANSACTION
        kLock,
    };
    struct TableName {
        std::string schema;
        std::string name;
    };

    Kind kind = Kind::kBegin;
    /// PostgreSQL's command tag.
    std::string_view tag = {};
    TransactionModes modes = {};
    bool is_chained = false;  ///< AND CHAIN
    std::string savepoint = {};
    std::vector<TableName> tables = {};  ///< for LOCK
    /// Unset for ACCESS SHARE, which needs no lock because readers never wait.
    std::optional<LockMode> lock_mode = {};
    bool is_nowait = false;

    [[nodiscard]] bool excludes_writers() const { return lock_mode >= LockMode::kShared; }
};

}  // namespace dlog::contract
