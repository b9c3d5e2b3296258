/// Rows as lines of COPY's text and csv formats.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "backend/copy_command.h"
#include "contract/engine.h"
#include "pgtypes/style.h"
#include "wire/output.h"

namespace dlog::backend {

/// The names of the columns as a line.
void write_copy_header(wire::Output& output, std::span<const contract::Column> columns,
                       const CopyFormat& format, const pgtypes::Style& style);
struct CopyRow {
    const contract::Chunk& chunk;
    std::size_t index;
};
/// Writes a line, without the message around it. `scratch` is empty before and after. If it fails,
/// a part of the line may have been written.
[[nodiscard]] contract::Result<void> write_copy_row(wire::Output& output,
                                                  std::span<const contract::Column> columns,
                                                  CopyRow row, const CopyFormat& format,
                                                  const pgtypes::Style& style, wire::Output& scratch);

/// Takes apart what the client sends, in whatever pieces it comes.
class CopyReader {
  public:
    /// Each row has a value for each of these columns.
    CopyReader(CopyFormat format, std::vector<std::string> columns)
        : format_(std::move(format)),
          columns_(std::move(columns)),
          is_at_header_(format_.has_header) {}

    using Value = std::optional<std::string>;
    /// Puts the values of all rows that are whole behind `values`, row after row.
    [[nodiscard]] contract::Result<void> feed(std::string_view bytes, std::vector<Value>& values);
    /// The last line may lack its end.
    [[nodiscard]] contract::Result<void> finish(std::vector<Value>& values);

  private:
    [[nodiscard]] std::size_t find_line_end();
    [[nodiscard]] contract::Result<void> take_line(std::string_view line, std::vector<Value>& values);
    [[nodiscard]] contract::Result<void> check_header(std::string_view line) const;
    void split(std::string_view line, std::vector<Value>& values) const;
    void split_text(std::string_view line, std::vector<Value>& values) const;
    void split_csv(std::string_view line, std::vector<Value>& values) const;

    const CopyFormat format_;
    const std::vector<std::string> columns_;
    bool is_at_header_;     ///< The next line is one.
    bool is_over_ = false;  ///< after the line `\.`
    std::size_t line_ = 0;
    std::string unread_;
    /// How far the end of the first line was looked for, and whether a quote was open there.
    std::size_t looked_ = 0;
    bool is_quoted_ = false;
};

}  // namespace dlog::backend
