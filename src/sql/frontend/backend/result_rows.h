/// An iterator over the result rows of one statement execution.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <vector>

#include "contract/engine.h"

namespace dlog::backend {

/// Not thread-safe. Must not outlive its statement or the engine session.
class ResultRows {
  public:
    ResultRows(std::unique_ptr<contract::Rows> rows, std::span<const contract::Column> columns)
        : rows_(std::move(rows)), columns_(columns) {}

    /// Returns whether a row is available at `chunk()` and `row()`. May block on the engine.
    [[nodiscard]] contract::Result<bool> has_row();
    /// Non-null for a streaming result, such as that of SUBSCRIBE. When `has_row` returns false,
    /// retry after this pause.
    [[nodiscard]] const contract::Pause* pause() const {
        return rows_ == nullptr ? nullptr : rows_->pause();
    }
    [[nodiscard]] const contract::Chunk& chunk() const { return *chunk_; }
    [[nodiscard]] std::size_t row() const { return row_; }
    void step() {
        ++row_;
        ++position_;
    }

    /// The cursor position: 0 before the first row, then the number of the last row consumed, and
    /// one past the last row once `has_row` has reached the end.
    [[nodiscard]] std::int64_t position() const { return position_ + (is_past_end_ ? 1 : 0); }
    /// Buffers all rows. Must precede the first read. Fails above `kKeptBytesMax`.
    [[nodiscard]] contract::Result<void> keep_all();
    /// Whether `keep_all` was called, and how many rows it buffered.
    [[nodiscard]] bool has_all() const { return !ends_.empty(); }
    [[nodiscard]] std::int64_t size() const { return has_all() ? ends_.back() : 0; }
    /// Seeks to `position`, or to the last row if it is beyond. Seeking back requires `keep_all`.
    [[nodiscard]] contract::Result<void> move_to(std::int64_t position);

    /// The number of affected rows for a statement without columns. Valid at the end.
    [[nodiscard]] std::uint64_t affected() const { return affected_; }

    /// Buffers the remaining rows before another statement invalidates the engine's result. If they
    /// exceed `kKeptBytesMax`, `has_row` fails later.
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
    /// After `keep_all`: the cumulative row count at the end of each chunk in `kept_`.
    std::vector<std::int64_t> ends_;
    std::uint64_t affected_ = 0;
    /// Buffered chunks. The first is `chunk_`, if that was buffered.
    std::deque<std::shared_ptr<const Kept>> kept_;
    /// The status with which the buffered result ended.
    contract::Result<void> end_;
};

}  // namespace dlog::backend
