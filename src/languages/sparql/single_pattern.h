/// Detects queries that consist of a single triple pattern and can run without SQL.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sparql/query.h"

namespace dlog::sparql {

/// Column names refer to a table of RDF triples, as described in `translator.h`.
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

/// Returns nullopt unless the query has exactly one solution per triple that meets the conditions.
[[nodiscard]] std::optional<SinglePattern> single_pattern(const Query& query);

}  // namespace dlog::sparql
