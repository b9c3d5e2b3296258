/// PostgreSQL's functions that read the catalog (PostgreSQL 15 §9.26).
#pragma once

#include <span>
#include <string_view>

#include "contract/error.h"
#include "pgcatalog/catalog.h"

namespace dlog::pgcatalog {

using Arguments = std::span<const Cell>;

struct Function {
    std::string_view name;
    /// The space-separated overloads, with one letter per argument: `n` number, `t` text, `b`
    /// boolean, `r` `regclass`, `v` `oidvector`.
    std::string_view forms;
    /// The result type, as one of the letters in `forms`.
    char result;
    contract::Result<Cell> (*call)(const Viewer& viewer, Arguments arguments);
};

/// If its first argument is NULL, a function is not called and the result is NULL.
[[nodiscard]] std::span<const Function> functions();

}  // namespace dlog::pgcatalog
