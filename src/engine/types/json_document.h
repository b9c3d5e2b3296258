/// JSON texts as DuckDB's yyjson reads and writes them.
#pragma once

#include <array>
#include <memory>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

using JsonDocument =
    std::unique_ptr<duckdb_yyjson::yyjson_doc, decltype(&duckdb_yyjson::yyjson_doc_free)>;

/// Reads one document after another, small ones without asking for memory. For one thread.
class JsonReader {
  public:
    /// Null if the text is no JSON, and then `error` says why. A document is gone before the next
    /// is read. Numbers that fit no 64 bits are left as they are written; with the flag
    /// NUMBER_AS_RAW, all are.
    JsonDocument read(
        std::string_view json, duckdb_yyjson::yyjson_read_err& error,
        duckdb_yyjson::yyjson_read_flag flags = duckdb_yyjson::YYJSON_READ_BIGNUM_AS_RAW);

  private:
    std::array<char, std::size_t{16} * 1024> pool_;
};

/// The text of a value, on one line.
class JsonText {
  public:
    explicit JsonText(const duckdb_yyjson::yyjson_val* value);
    [[nodiscard]] std::string_view view() const { return {text_.get(), size_}; }

  private:
    std::size_t size_ = 0;
    std::unique_ptr<char, decltype(&std::free)> text_;
};

}  // namespace dlog::duck
