/// The options of a live query: `WITH (on_error = 'skip', key = 'id', idle_timeout = '1 minute')`.
/// They are stored in the text of its definition, so backups and mirrors copy them with the query.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"

namespace dlog::live {

struct Options {
    /// `on_error = 'skip'`: a record that fails the query is left out, and listed in `NAME.errors`.
    bool skips_errors = false;
    /// The columns of the view's primary key. Empty if it declares none.
    std::vector<std::string> key = {};
    /// The text of an interval, such as `30 seconds`, which the planner validates. Empty if unset.
    std::string idle_timeout = {};
    /// Whether the user has chosen `on_error = 'stop'`, which a dump must then repeat.
    bool declares_stop = false;
    /// `envelope = 'debezium'`: the query writes a table's changes as events
    /// (docs/guides/sql/change-data-capture.md).
    bool is_changefeed = false;
    /// `snapshot = 'never'`: a changefeed does not begin with the existing rows.
    bool skips_snapshot = false;

    bool operator==(const Options&) const = default;
};

/// The contents of a WITH clause.
using NamedValues = std::map<std::string, std::string>;

/// Removes the options from `given`, and applies them to `defaults`. Fails with 22023.
[[nodiscard]] contract::Result<Options> take_options(NamedValues& given, Options defaults = {});
/// Returns the options that differ from `Options()`, as `take_options` reads them.
[[nodiscard]] NamedValues option_values(const Options& options);
/// Formats them as `name = 'value', ...`.
[[nodiscard]] std::string options_text(const Options& options);
/// Parses `name = value, ...`, where a value is a string or a word. Fails with 42601.
[[nodiscard]] contract::Result<NamedValues> parse_named_values(std::string_view text);

}  // namespace dlog::live
