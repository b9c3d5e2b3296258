/// The statements that begin, end and steer a transaction, in all of PostgreSQL's forms.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"

namespace dlog::contract {

inline constexpr std::string_view kSerializable = "serializable";

/// What a statement does not name is empty.
struct TransactionModes {
    std::string isolation = {};  ///< "read committed", as SHOW gives it
    std::optional<bool> is_read_only = {};
    std::optional<bool> is_deferrable = {};

    /// As they stand behind BEGIN, with a blank before each.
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
    /// PostgreSQL's word for the statement.
    std::string_view tag = {};
    TransactionModes modes = {};
    bool is_chained = false;  ///< AND CHAIN
    std::string savepoint = {};
    /// The tables of LOCK, and whether its mode keeps others from writing to them.
    std::vector<TableName> tables = {};
    bool excludes_writers = false;
};

}  // namespace dlog::contract
