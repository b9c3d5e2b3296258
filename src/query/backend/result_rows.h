/// The rows of one run of a statement, one after another.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <vector>

#include "contract/engine.h"

namespace dlog::backend {

/// For one thread at a time. Outlives neither its statement nor the engine's session.
class ResultRows {
  public:
    ResultRows(std::unique_ptr<contract::Rows> rows, std::span<const contract::Column> columns)
        : rows_(std::move(rows)), columns_(columns) {}

    /// Whether there is a row at `chunk()` and `row()`. Waits for the engine.
    [[nodiscard]] contract::Result<bool> has_row();
    /// Not null if the rows have no end. Then `has_row` returns false until this pause is over.
    [[nodiscard]] const contract::Pause* pause() const {
        return rows_ == nullptr ? nullptr : rows_->pause();
    }
    [[nodiscard]] const contract::Chunk& chunk() const { return *chunk_; }
    [[nodiscard]] std::size_t row() const { return row_; }
    void step() {
        ++row_;
        ++position_;
    }

    /// As a cursor counts: 0 before the first row, the number of the row that was stepped over
    /// last, and one more once `has_row` has found the end.
    [[nodiscard]] std::int64_t position() const { return position_ + (is_past_end_ ? 1 : 0); }
    /// Takes copies of all rows, none of which was read yet. Fails if they are too many.
    [[nodiscard]] contract::Result<void> keep_all();
    /// These two say whether `keep_all` was called, and how many rows it has found.
    [[nodiscard]] bool has_all() const { return !ends_.empty(); }
    [[nodiscard]] std::int64_t size() const { return has_all() ? ends_.back() : 0; }
    /// Goes to that position, or to the last row if there are fewer. To go back needs `keep_all`.
    [[nodiscard]] contract::Result<void> move_to(std::int64_t position);

    /// At the end: how many rows a statement without columns has changed.
    [[nodiscard]] std::uint64_t affected() const { return affected_; }

    /// Another statement is about to run, which the engine's rows do not outlive: takes copies of
    /// those that are left. If they are too many, the next `has_row` fails.
    void detach();
    static constexpr std::size_t kKeptBytesMax = std::size_t{16} << 20;

  private:
    struct Kept;
    [[nodiscard]] contract::Result<void> next_chunk();

    std::unique_ptr<contract::Rows> rows_;  ///< Null at the end, and once detached.
    std::span<const contract::Column> columns_;
    const contract::Chunk* chunk_ = nullptr;
    std::size_t row_ = 0;
    std::int64_t position_ = 0;
    bool is_past_end_ = false;
    /// After `keep_all`: for each of `kept_`, the number of rows up to its end.
    std::vector<std::int64_t> ends_;
    std::uint64_t affected_ = 0;
    /// The first is `chunk_` if that was kept.
    std::deque<std::shared_ptr<const Kept>> kept_;
    /// How the engine's rows ended that were kept.
    contract::Result<void> end_;
};

}  // namespace dlog::backend
