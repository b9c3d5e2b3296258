/// Finds the names of topics in the queries that topics have as settings.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/sql_lexer.h"
#include "transfer/topics.h"

namespace dlog::transfer {

/// Reads a name and the token after it. Returns the name's last part: `public.orders` is the topic
/// orders.
[[nodiscard]] std::string take_relation(SqlLexer& lexer);

/// Returns the topic that a continuous query appends to, and an empty text for all other topics.
[[nodiscard]] std::string target_of(const TopicDefinition& definition);

/// Returns the names in the FROM clauses of a query. Some may be those of its own subqueries.
[[nodiscard]] std::vector<std::string> relations_in(std::string_view query);

}  // namespace dlog::transfer
