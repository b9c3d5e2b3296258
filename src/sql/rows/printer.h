/// Rows as people and programs want them.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::rows {

enum class Format : unsigned char {
    kTable,     ///< lined up, as psql does
    kExpanded,  ///< a line for each value
    kCsv,       ///< RFC 4180, with a line of names
    kJson,      ///< an object a line
};
[[nodiscard]] std::optional<Format> format_named(std::string_view name);

struct Column {
    std::string name;
    bool is_number = false;   ///< lined up on the right, and without quotes in JSON
    bool is_boolean = false;  ///< `t` and `f`, which JSON says otherwise
    bool is_json = false;     ///< JSON as it is
};
using Values = std::vector<std::optional<std::string_view>>;

/// Appends one value as JSON. `value` is its text as PostgreSQL writes it, or nothing for NULL.
void append_json_value(std::string& to, const Column& column,
                       const std::optional<std::string_view>& value);

/// How many places a text takes on a terminal: two for the wide characters of East Asia and emoji.
[[nodiscard]] std::size_t width_of(std::string_view text);

/// Prints the rows of one answer; each call returns what is to be printed now.
class Printer {
  public:
    virtual ~Printer() = default;
    /// `values` has one for each column.
    [[nodiscard]] virtual std::string row(const Values& values) = 0;
    /// The rows that were held back to measure them. For answers that have no end.
    [[nodiscard]] virtual std::string flush() { return {}; }
    [[nodiscard]] virtual std::string end() = 0;
};
/// `shows_count`: how many rows there were, for people. Statements that return no rows have no
/// `columns`.
[[nodiscard]] std::unique_ptr<Printer> make_printer(Format format, std::vector<Column> columns,
                                                    bool shows_count);

}  // namespace dlog::rows
