/// Reads a table file whose bytes are in memory.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "tablefile/entries.h"
#include "tablefile/error.h"
#include "tablefile/layout.h"
#include "tablefile/row.h"
#include "tablefile/tail.h"

namespace dlog::tablefile {

/// Belongs to one thread. It and all that it returns view the file's bytes.
class Table {
  public:
    /// `file` begins at a multiple of 8. It may reach beyond the real file, if that has
    /// `tail().file_bytes()`. Reads only the header and the function.
    [[nodiscard]] static Result<Table> open(ByteView file, Owner owner);

    [[nodiscard]] const Header& header() const { return header_; }
    [[nodiscard]] std::string_view topic() const;
    /// Equal for files with the same entries, secret, builder and positions.
    [[nodiscard]] std::uint32_t checksum() const;
    [[nodiscard]] const Tail& tail() const { return tail_; }

    /// Returns nothing if the key is not there.
    [[nodiscard]] Result<std::optional<std::string_view>> get(std::string_view key);
    /// The key's row with its origin and rank. It may be a deletion in the tail.
    [[nodiscard]] Result<std::optional<Row>> row_of(std::string_view key);
    /// Checks every byte, and returns the entries and then the changes. The table must stay where
    /// it is while they are used.
    [[nodiscard]] Result<Rows> checked_rows();
    /// Like `checked_rows`, and checks that look-ups find each row. Returns the number of changes.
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
