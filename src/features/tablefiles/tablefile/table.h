/// Reads a table file whose bytes are in memory.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "tablefiles/tablefile/entries.h"
#include "tablefiles/tablefile/error.h"
#include "tablefiles/tablefile/layout.h"
#include "tablefiles/tablefile/row.h"
#include "tablefiles/tablefile/tail.h"

namespace dlog::tablefile {

/// Not thread-safe. The table and everything it returns reference the file's bytes.
class Table {
  public:
    /// `file` must be 8-byte aligned. It may extend past the end of the real file, provided that
    /// file has `tail().file_bytes()` bytes. Reads only the header and the hash function.
    [[nodiscard]] static Result<Table> open(ByteView file, Owner owner);

    [[nodiscard]] const Header& header() const { return header_; }
    [[nodiscard]] std::string_view topic() const;
    /// Equal for files with the same entries, secret, builder and positions.
    [[nodiscard]] std::uint32_t checksum() const;
    [[nodiscard]] const Tail& tail() const { return tail_; }

    /// Returns nothing if the key does not exist.
    [[nodiscard]] Result<std::optional<std::string_view>> get(std::string_view key);
    /// Returns the key's row, including `origin` and `rank`. It may be a tombstone that was
    /// appended after the file was built.
    [[nodiscard]] Result<std::optional<Row>> row_of(std::string_view key);
    /// Verifies every byte, and returns the entries followed by the changes. Do not move the table
    /// while the rows are in use.
    [[nodiscard]] Result<Rows> checked_rows();
    /// Like `checked_rows`, but also verifies that lookups find each row. Returns the number of
    /// changes.
    [[nodiscard]] Result<std::size_t> verify();

  private:
    Table(ByteView file, const Header& header, Entries entries, Owner owner)
        : file_(file), header_(header), entries_(std::move(entries)), tail_(file, header, owner) {}

    ByteView file_;
    Header header_;
    Entries entries_;
    Tail tail_;
};

}  // namespace dlog::tablefile
