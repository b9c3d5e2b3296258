/// Finds the rows of a JSON file without holding the document in memory.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "import/file_reader.h"

namespace dlog::duck {

/// A file is a sequence of documents. Each document, or the value at a path in it, is either an
/// array of rows or one row. This class only matches quotes and brackets; the caller parses a row.
/// If the first document is an object on one line, each line is a row, so that a malformed row does
/// not affect the next one.
class JsonRecords {
  public:
    /// `path` is as in `ImportCommand`. The file must outlive this object.
    JsonRecords(const UploadedFile& file, std::string_view path);

    /// Returns the text of the next row, valid until the next call.
    std::optional<std::string_view> next();
    /// The line on which that row begins.
    [[nodiscard]] std::uint64_t line() const { return line_; }

  private:
    enum class Place : std::uint8_t { kBetweenDocuments, kInLines, kInArray, kAfterValue };

    /// Skips whitespace, and returns the next character, or nothing at the end of the file.
    std::optional<char> peek();
    bool take(char sign);
    void expect(char sign);
    /// Consumes a value, or with a positive `depth` the rest of that many enclosing values. Returns
    /// its text if `is_kept`; otherwise its size is not limited.
    std::string_view take_value(bool is_kept, std::size_t depth = 0);
    std::string_view take_line();
    bool begins_lines();
    void follow_path();

    TextWindow window_;
    std::vector<std::string> path_;
    Place place_ = Place::kBetweenDocuments;
    bool is_first_document_ = true;
    std::uint64_t line_ = 0;
};

}  // namespace dlog::duck
