/// Regular expressions in RE2 syntax, using the RE2 that DuckDB bundles.
#pragma once

#include <map>
#include <memory>
#include <string>

#include <duckdb/common/re2_regex.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

/// A small cache of compiled patterns, since most rows use the same ones. Not thread-safe.
class RegularExpressions {
  public:
    /// Returns null if the pattern is invalid. Matching ignores case unless the pattern has (?-i).
    const duckdb_re2::Regex* find(const std::string& pattern);

  private:
    std::map<std::string, std::unique_ptr<duckdb_re2::Regex>> known_;
};

}  // namespace dlog::duck
