/// Regular expressions in RE2's syntax, as DuckDB brings it.
#pragma once

#include <map>
#include <memory>
#include <string>

#include <duckdb/common/re2_regex.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

/// For one thread at a time. It keeps some of them, since rows ask for the same ones.
class RegularExpressions {
  public:
    /// Null if the pattern is wrong. Case is ignored unless the pattern says (?-i).
    const duckdb_re2::Regex* find(const std::string& pattern);

  private:
    std::map<std::string, std::unique_ptr<duckdb_re2::Regex>> known_;
};

}  // namespace dlog::duck
