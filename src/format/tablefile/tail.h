/// The part of a table file that changes: its status, and the records that came after it was
/// written, with a hash table that leads to each key's latest one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/time.h"
#include "tablefile/error.h"
#include "tablefile/layout.h"
#include "tablefile/row.h"

namespace dlog::tablefile {

/// Names one file during one start of its machine. The tail is never synced, so after a restart, or
/// in a copy, any of its pages may be old: a tail of another owner counts as empty.
struct Owner {
    std::uint64_t number = 0;
};

/// Reads a tail while another process may append to it.
class Tail {
  public:
    /// `file` begins at a multiple of 8, and reaches at least to the slots. Of the bytes behind
    /// them only the `file_bytes` are touched.
    Tail(ByteView file, const Header& header, Owner owner);

    /// The file is about to lose its name to a newer one, or has lost it.
    [[nodiscard]] Result<bool> is_replaced() const;
    /// The tail of another owner is there, so this file cannot take changes.
    [[nodiscard]] Result<bool> is_foreign() const;
    /// How long the file must be, for all that has been appended so far.
    [[nodiscard]] Result<std::uint64_t> file_bytes() const;
    [[nodiscard]] Result<Progress> progress() const;

    /// The key's latest change, or nothing if it has none.
    [[nodiscard]] Result<std::optional<Row>> find(std::string_view key, std::uint64_t hash) const;
    /// Checks every byte, and returns all changes in order. They view the file.
    [[nodiscard]] Result<Rows> checked_rows() const;

  protected:
    struct Found {
        std::size_t slot = 0;  ///< The key's, or the free one that it would get.
        std::optional<Row> row;
    };

    /// The bytes of the changes.
    [[nodiscard]] Result<std::uint64_t> end() const;
    [[nodiscard]] Result<Found> search(std::string_view key, std::uint64_t hash) const;
    [[nodiscard]] Result<std::size_t> count_keys() const;
    [[nodiscard]] ByteView status() const { return section(layout_.status, layout_.slots); }
    [[nodiscard]] ByteView slots() const { return section(layout_.slots, layout_.changes); }

    Layout layout_;
    std::uint64_t owner_;  ///< as it is stored, never 0

  private:
    [[nodiscard]] ByteView section(std::uint64_t first, std::uint64_t end) const {
        return file_.subspan(first, end - first);
    }
    [[nodiscard]] Result<std::uint64_t> word(std::size_t index) const;

    ByteView file_;
    std::uint32_t partition_count_;
};

/// Only one may exist for a file, among all processes.
class TailWriter : public Tail {
  public:
    /// Goes on where the last writer has ended. `file` reaches to the layout's end, and its tail is
    /// not foreign. If `file_bytes` is at the slots, the caller has cut the file there.
    [[nodiscard]] static Result<TailWriter> open(MutableBytes file, const Header& header,
                                                 Owner owner);

    /// How long the file must be before `row` is appended, or nothing if the tail is full.
    [[nodiscard]] std::optional<std::uint64_t> file_bytes_for(const Row& row) const;
    [[nodiscard]] Result<void> append(const Row& row, std::uint64_t hash);

    /// Call these after the changes that they cover.
    void set_position(std::size_t partition, const Position& position);
    void set_as_of(Timestamp time);

  private:
    TailWriter(MutableBytes file, const Header& header, Owner owner)
        : Tail(file, header, owner), writable_(file) {}

    MutableBytes writable_;
    std::uint64_t end_ = 0;
    std::size_t key_count_ = 0;
};

/// Tells the readers of `file` to look whether its name leads to another file by now.
void set_replaced(MutableBytes file, const Header& header, bool is_replaced);

}  // namespace dlog::tablefile
