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
    /// Its forms, with blanks between them. Each has a letter for each argument: `n` a number, `t`
    /// a text, `b` a truth value, `r` a `regclass`, `v` an `oidvector`.
    std::string_view forms;
    /// A letter as above.
    char result;
    contract::Result<Cell> (*call)(const Viewer& viewer, Arguments arguments);
};

/// None is called if its first argument is NULL: then the result is.
[[nodiscard]] std::span<const Function> functions();

}  // namespace dlog::pgcatalog
