/// Queries that do no more than pick facts by one triple pattern, so that they need no SQL.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sparql/query.h"

namespace dlog::sparql {

/// The columns are those of a table of facts, as in `translator.h`.
struct SinglePattern {
    struct Condition {
        std::string column;
        std::string term;
    };
    struct Output {
        std::string column;
        std::string variable;
    };
    std::vector<Condition> conditions;
    std::vector<Output> outputs;
};

/// Returns nothing unless the query has one solution for each fact that meets the conditions.
[[nodiscard]] std::optional<SinglePattern> single_pattern(const Query& query);

}  // namespace dlog::sparql
