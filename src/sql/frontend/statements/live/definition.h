/// A parsed live query definition: `[OPTIONS (...)] [INTO topic] SELECT ... [EMIT ...]`.
#pragma once

#include <string>
#include <string_view>

#include "contract/error.h"
#include "statements/live/options.h"

namespace dlog::live {

struct Definition {
    /// The SELECT without the INTO and EMIT clauses.
    std::string query;
    /// The topic that a continuous query appends to. Empty for views and subscriptions.
    std::string target = {};
    /// EMIT FINAL: a window has a row only once it is closed.
    bool is_final = false;
    /// SQL for the interval after which a window is closed. Empty if the query names none.
    std::string within = {};
    Options options = {};

    [[nodiscard]] bool closes_windows() const { return is_final || !within.empty(); }
    bool operator==(const Definition&) const = default;
};

/// INTO may appear anywhere outside parentheses. Fails with 42601 on a syntax error.
[[nodiscard]] contract::Result<Definition> read_definition(std::string_view text);
[[nodiscard]] std::string definition_text(const Definition& definition);
/// Like `definition_text`, without the options.
[[nodiscard]] std::string query_text(const Definition& definition);

}  // namespace dlog::live
