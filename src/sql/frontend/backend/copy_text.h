/// Reads and writes rows in COPY's text and CSV formats.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backend/copy_command.h"
#include "contract/engine.h"
#include "pgtypes/style.h"
#include "wire/output.h"

namespace dlog::backend {

/// Writes the header line with the column names.
void write_copy_header(wire::Output& output, std::span<const contract::Column> columns,
                       const CopyFormat& format, const pgtypes::Style& style);
struct CopyRow {
    const contract::Chunk& chunk;
    std::size_t index;
};
/// Writes one line, without message framing. `scratch` is empty before and after. On failure, part
/// of the line may have been written.
[[nodiscard]] contract::Result<void> write_copy_row(wire::Output& output,
                                                    std::span<const contract::Column> columns,
                                                    CopyRow row, const CopyFormat& format,
                                                    const pgtypes::Style& style,
                                                    wire::Output& scratch);

/// Incrementally parses text or CSV COPY data, which may be split at any byte.
class CopyReader {
  public:
    /// Each row has a value for each of these columns.
    CopyReader(CopyFormat format, std::vector<std::string> columns)
        : format_(std::move(format)),
          columns_(std::move(columns)),
          is_at_header_(format_.has_header) {}

    using Value = std::optional<std::string>;
    /// Appends the values of all complete rows to `values`, in row order.
    [[nodiscard]] contract::Result<void> feed(std::string_view bytes, std::vector<Value>& values);
    /// Parses the last line, which may lack a newline.
    [[nodiscard]] contract::Result<void> finish(std::vector<Value>& values);
    /// Returns the line on which each row since the last call ends.
    [[nodiscard]] std::vector<std::size_t> take_lines() { return std::exchange(row_lines_, {}); }
    /// The number of the last line that was read. After an error, it is the invalid one.
    [[nodiscard]] std::size_t line() const { return line_; }

  private:
    [[nodiscard]] std::size_t find_line_end();
    [[nodiscard]] contract::Result<void> take_line(std::string_view line,
                                                   std::vector<Value>& values);
    [[nodiscard]] contract::Result<void> check_header(std::string_view line) const;
    void split(std::string_view line, std::vector<Value>& values) const;
    /// For a line without quotes or escapes.
    void split_plain(std::string_view line, std::vector<Value>& values) const;
    void split_text(std::string_view line, std::vector<Value>& values) const;
    void split_csv(std::string_view line, std::vector<Value>& values) const;

    const CopyFormat format_;
    const std::vector<std::string> columns_;
    bool is_at_header_;     ///< The next line is the header.
    bool is_over_ = false;  ///< after the line `\.`
    std::size_t line_ = 0;
    std::vector<std::size_t> row_lines_;
    std::string unread_;
    /// How far the search for the next newline has advanced, and whether it is inside quotes.
    std::size_t looked_ = 0;
    bool is_quoted_ = false;
};

}  // namespace dlog::backend
