/// COPY's binary format (PostgreSQL's documentation, COPY, "Binary Format").
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "contract/error.h"
#include "pgtypes/encoding.h"

namespace dlog::backend {

/// The signature, no flags, and an empty extension of the header.
inline constexpr std::string_view kBinaryCopyHead{"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0", 19};
/// The trailer, which takes the place of a row's field count.
inline constexpr std::string_view kBinaryCopyEnd = "\xff\xff";

/// Incrementally parses binary COPY data, which may be split at any byte.
class BinaryCopyReader {
  public:
    /// `oids` gives the type of each column.
    BinaryCopyReader(std::vector<std::int32_t> oids, pgtypes::Encoding encoding)
        : oids_(std::move(oids)), encoding_(encoding) {}

    using Value = std::optional<std::string>;
    /// Appends the values of all complete rows to `values`, as text, in row order.
    [[nodiscard]] contract::Result<void> feed(std::string_view bytes, std::vector<Value>& values);
    /// Fails if the data ends within its header or a row.
    [[nodiscard]] contract::Result<void> finish() const;

  private:
    enum class Place : std::uint8_t { kHead, kRows, kEnd };
    /// Both return the number of bytes consumed, or 0 if they need more input.
    [[nodiscard]] contract::Result<std::size_t> take_head(std::string_view bytes);
    [[nodiscard]] contract::Result<std::size_t> take_row(std::string_view bytes,
                                                         std::vector<Value>& values);

    const std::vector<std::int32_t> oids_;
    const pgtypes::Encoding encoding_;
    Place place_ = Place::kHead;
    std::string unread_;
};

}  // namespace dlog::backend
