/// Parses BEGIN, COMMIT, ROLLBACK, savepoint statements, SET TRANSACTION and LOCK.
#pragma once

#include <optional>
#include <string_view>

#include "contract/transaction_command.h"
#include "statements/parser/name_source.h"

namespace dlog::parser {

/// Returns nothing if the text is another statement. `source` resolves the tables of LOCK.
[[nodiscard]] contract::Result<std::optional<contract::TransactionCommand>>
parse_transaction_command(std::string_view text, NameSource* source = nullptr);

}  // namespace dlog::parser
