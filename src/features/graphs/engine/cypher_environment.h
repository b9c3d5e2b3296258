/// Provides the current time, time zones, random numbers and regular expressions to Cypher, and
/// converts Cypher errors to DuckDB exceptions.
#pragma once

#include <map>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <utility>

#include "duck/duckdb.h"
#include "duck/regular_expressions.h"
#include "graphs/cypher/error.h"
#include "graphs/cypher/evaluator.h"
#include "graphs/cypher/temporal.h"

namespace dlog::duck {

/// Not thread-safe.
class CypherEnvironment : public cypher::Zones {
  public:
    /// `parameters` must outlive this object. It is null if the parameters are not known yet.
    explicit CypherEnvironment(duckdb::ClientContext& context,
                               const cypher::Map* parameters = nullptr);
    CypherEnvironment(const CypherEnvironment&) = delete;
    CypherEnvironment& operator=(const CypherEnvironment&) = delete;

    const cypher::Environment& environment() const { return environment_; }
    std::uint64_t random() { return random_(); }
    std::optional<std::int32_t> offset(std::string_view zone, std::int64_t seconds) const override;

  private:
    std::optional<std::int32_t> ask(const std::string& zone, std::int64_t seconds) const;
    std::optional<bool> matches(std::string_view text, std::string_view pattern);

    duckdb::ClientContext& context_;
    std::mt19937_64 random_;
    RegularExpressions expressions_;
    cypher::Environment environment_;
    /// Caches time zone offsets, because lookups are slow and frequent.
    mutable std::map<std::pair<std::string, std::int64_t>, std::optional<std::int32_t>> known_;
};

/// Throws an exception that DuckDB reports as the statement's error. `text` is the query, if known.
[[noreturn]] void raise_cypher(const cypher::Error& error, std::string_view text = {});

template <class T>
T cypher_value_or_raise(cypher::Result<T> result, std::string_view text = {}) {
    if (!result) raise_cypher(result.error(), text);
    if constexpr (!std::is_void_v<T>) return std::move(*result);
}

}  // namespace dlog::duck
