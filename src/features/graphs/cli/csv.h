/// Parses CSV rows (RFC 4180) from lines of input.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dlog::cli {

class CsvReader {
  public:
    /// Consumes a line and returns true if the row is complete. A quoted value may span lines.
    [[nodiscard]] bool take(std::string_view line);
    /// The values of the row, which are valid until the next call of `take`.
    [[nodiscard]] const std::vector<std::string>& values() const { return values_; }
    /// Whether the current row is incomplete because a quoted value is still open.
    [[nodiscard]] bool is_open() const { return is_quoted_; }

    /// Ignores spaces around values from now on, as Gremlin's format does.
    void ignore_spaces() { ignores_spaces_ = true; }

  private:
    std::vector<std::string> values_;
    bool is_quoted_ = false;
    bool ignores_spaces_ = false;
};

}  // namespace dlog::cli
