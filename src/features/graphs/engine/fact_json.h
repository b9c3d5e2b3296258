/// The JSON forms of valid periods, and of the changes that `facts_transact` takes.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "graphs/sparql/facts/changes.h"

namespace dlog::duck {

/// Each part of a split period has a copy of its source.
inline constexpr std::size_t kSourceBytesMax = 1024;

/// The columns `periods` and `source` of a fact. If `periods` is NULL, the fact always holds, and
/// `source` is its provenance. Otherwise it is an array of objects, each with the optional members
/// `valid_from`, `valid_to` and `source`.
struct PeriodColumns {
    std::optional<std::string> periods = {};
    std::optional<std::string> source = {};
};

/// Accepts periods in any order. Where they overlap, the last one gives the source. Throws 22023 if
/// another program has written something else.
[[nodiscard]] std::vector<facts::Period> read_periods(const PeriodColumns& columns);
[[nodiscard]] PeriodColumns period_columns(const std::vector<facts::Period>& periods);

/// A subject and a predicate, as RDF terms.
using FactAttribute = std::pair<std::string, std::string>;
using FactChanges = std::map<FactAttribute, std::vector<facts::Change>>;

/// Reads an array of objects with `op`, `subject`, `predicate`, `object`, and the members of a
/// period. Throws 22023, or 54000 if there are more than `count_max`.
[[nodiscard]] FactChanges read_fact_changes(std::string_view json, std::size_t count_max);

}  // namespace dlog::duck
