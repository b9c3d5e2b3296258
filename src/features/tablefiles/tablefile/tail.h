/// The mutable part of a table file: the status section, the records appended since the file was
/// built, and a hash table that maps each key to its latest change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/time.h"
#include "tablefiles/tablefile/error.h"
#include "tablefiles/tablefile/layout.h"
#include "tablefiles/tablefile/row.h"

namespace dlog::tablefile {

/// Identifies one table file during one boot of its host. The file's tail (its append-only section)
/// is never fsynced, so after a reboot or in a copy any of its pages may be stale. A tail with a
/// different owner is therefore treated as empty.
struct Owner {
    std::uint64_t number = 0;
};

/// Reads the append-only section of a table file while another process may append to it.
class Tail {
  public:
    /// `file` must be 8-byte aligned and extend at least to the slots section. Nothing beyond
    /// `file_bytes()` is accessed.
    Tail(ByteView file, const Header& header, Owner owner);

    /// True if a newer file has been, or is about to be, renamed over this one.
    [[nodiscard]] Result<bool> is_replaced() const;
    /// True if the tail was written before a reboot or for another copy of the file (see `Owner`),
    /// so no changes can be appended.
    [[nodiscard]] Result<bool> is_foreign() const;
    /// The file size needed for all changes appended so far.
    [[nodiscard]] Result<std::uint64_t> file_bytes() const;
    [[nodiscard]] Result<Progress> progress() const;

    /// The key's latest change, or nothing if it has none.
    [[nodiscard]] Result<std::optional<Row>> find(std::string_view key, std::uint64_t hash) const;
    /// Verifies every byte and returns all changes in order. The rows reference the file.
    [[nodiscard]] Result<Rows> checked_rows() const;

  protected:
    struct Found {
        std::size_t slot = 0;  ///< The key's slot, or the free slot where it would be inserted.
        std::optional<Row> row;
    };

    /// The total size of the changes in bytes.
    [[nodiscard]] Result<std::uint64_t> end() const;
    [[nodiscard]] Result<Found> search(std::string_view key, std::uint64_t hash) const;
    [[nodiscard]] Result<std::size_t> count_keys() const;
    [[nodiscard]] ByteView status() const { return section(layout_.status, layout_.slots); }
    [[nodiscard]] ByteView slots() const { return section(layout_.slots, layout_.changes); }

    Layout layout_;
    std::uint64_t owner_;  ///< the stored form, which is never 0

  private:
    [[nodiscard]] ByteView section(std::uint64_t first, std::uint64_t end) const {
        return file_.subspan(first, end - first);
    }
    [[nodiscard]] Result<std::uint64_t> word(std::size_t index) const;

    ByteView file_;
    std::uint32_t partition_count_;
};

/// Appends changes to a table file. At most one writer may exist per file, across all processes.
class TailWriter : public Tail {
  public:
    /// Resumes after the previous writer. `file` must extend to the layout's end, and its tail must
    /// not be foreign. If `file_bytes` is the start of the slots, the caller must have truncated
    /// the file there.
    [[nodiscard]] static Result<TailWriter> open(MutableBytes file, const Header& header,
                                                 Owner owner);

    /// The file size needed to append `row`, or nothing if the tail is full.
    [[nodiscard]] std::optional<std::uint64_t> file_bytes_for(const Row& row) const;
    [[nodiscard]] Result<void> append(const Row& row, std::uint64_t hash);

    /// These setters record the read progress in the log. Call them only after appending all
    /// changes up to that point.
    void set_position(std::size_t partition, const Position& position);
    void set_as_of(Timestamp time);

  private:
    TailWriter(MutableBytes file, const Header& header, Owner owner)
        : Tail(file, header, owner), writable_(file) {}

    MutableBytes writable_;
    std::uint64_t end_ = 0;
    std::size_t key_count_ = 0;
};

/// Signals the readers of `file` to check whether its path now refers to a newer file.
void set_replaced(MutableBytes file, const Header& header, bool is_replaced);

}  // namespace dlog::tablefile
