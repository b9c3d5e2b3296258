/// Parses and serializes JSON with DuckDB's bundled yyjson.
#pragma once

#include <array>
#include <memory>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

using JsonDocument =
    std::unique_ptr<duckdb_yyjson::yyjson_doc, decltype(&duckdb_yyjson::yyjson_doc_free)>;

/// Parses one document at a time, small ones without heap allocation. Not thread-safe.
class JsonReader {
  public:
    /// Returns null and sets `error` if the JSON is invalid. Destroy each document before reading
    /// the next. Numbers that exceed 64 bits are kept as raw text; with NUMBER_AS_RAW, all numbers
    /// are.
    JsonDocument read(
        std::string_view json, duckdb_yyjson::yyjson_read_err& error,
        duckdb_yyjson::yyjson_read_flag flags = duckdb_yyjson::YYJSON_READ_BIGNUM_AS_RAW);

  private:
    std::array<char, std::size_t{16} * 1024> pool_;
};

/// A JSON value serialized on one line.
class JsonText {
  public:
    explicit JsonText(const duckdb_yyjson::yyjson_val* value);
    [[nodiscard]] std::string_view view() const { return {text_.get(), size_}; }

  private:
    std::size_t size_ = 0;
    std::unique_ptr<char, decltype(&std::free)> text_;
};

}  // namespace dlog::duck
