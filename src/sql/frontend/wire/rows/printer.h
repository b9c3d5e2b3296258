/// Formats result rows as a table, CSV or JSON.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::rows {

enum class Format : unsigned char {
    kTable,     ///< aligned, as in psql
    kExpanded,  ///< a line for each value
    kCsv,       ///< RFC 4180, with a header line
    kJson,      ///< one object per line
};
[[nodiscard]] std::optional<Format> format_named(std::string_view name);

struct Column {
    std::string name;
    bool is_number = false;   ///< right-aligned, and unquoted in JSON
    bool is_boolean = false;  ///< `t` and `f` become true and false in JSON
    bool is_json = false;     ///< embedded in JSON without quoting
};
using Values = std::vector<std::optional<std::string_view>>;

/// Appends one value as JSON. `value` is its text as PostgreSQL writes it, or nothing for NULL.
void append_json_value(std::string& to, const Column& column,
                       const std::optional<std::string_view>& value);

/// Returns the terminal width of a string. East Asian wide characters and emoji count as two.
[[nodiscard]] std::size_t width_of(std::string_view text);

/// Formats the rows of one result. Each call returns the text that is ready to print.
class Printer {
  public:
    virtual ~Printer() = default;
    /// `values` has one element per column.
    [[nodiscard]] virtual std::string row(const Values& values) = 0;
    /// Returns the rows that were buffered to measure column widths. Used for unbounded results.
    [[nodiscard]] virtual std::string flush() { return {}; }
    [[nodiscard]] virtual std::string end() = 0;
};
/// `shows_count` adds a row count footer to the human-readable formats. `columns` is empty for
/// statements that return no rows.
[[nodiscard]] std::unique_ptr<Printer> make_printer(Format format, std::vector<Column> columns,
                                                    bool shows_count);

}  // namespace dlog::rows
