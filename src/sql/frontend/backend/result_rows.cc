#include "backend/result_rows.h"

#include <algorithm>
#include <cstring>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"

namespace dlog::backend {

using contract::Chunk;
using contract::Type;

namespace {

/// Returns a value's size in bytes, or 0 for strings, which are stored out of line.
std::size_t width_of(const contract::Column& column) {
    if (column.is_list) return 0;
    switch (column.type) {
        case Type::kBool:
            return sizeof(bool);
        case Type::kInt16:
            return sizeof(std::int16_t);
        case Type::kInt32:
        case Type::kFloat:
        case Type::kDate:
            return sizeof(std::int32_t);
        case Type::kInt64:
        case Type::kDouble:
        case Type::kTime:
        case Type::kTimestamp:
        case Type::kTimestampTz:
            return sizeof(std::int64_t);
        default:
            return 0;
    }
}

}  // namespace

/// A copy of a chunk's rows, starting at `first`.
struct ResultRows::Kept {
    Kept(const Chunk& from, std::size_t first, std::span<const contract::Column> columns) {
        chunk.row_count = from.row_count - first;
        for (std::size_t at = 0; at < from.columns.size(); ++at) {
            const contract::Values& values = from.columns[at];
            contract::Values& copy = chunk.columns.emplace_back();
            if (values.is_null != nullptr) {
                copy.is_null = keep(values.is_null + first, chunk.row_count);
            }
            const std::size_t width = width_of(columns[at]);
            if (width == 0) {
                copy.data = keep_texts(values, first);
            } else {
                copy.data = keep(static_cast<const char*>(values.data) + first * width,
                                 chunk.row_count * width);
            }
        }
    }

    template <class T>
    const T* keep(const T* from, std::size_t count) {
        auto& block = blocks.emplace_back(std::make_unique<char[]>(count * sizeof(T)));
        if (count > 0) std::memcpy(block.get(), from, count * sizeof(T));
        bytes += count * sizeof(T);
        return reinterpret_cast<const T*>(block.get());
    }
    const std::string_view* keep_texts(const contract::Values& values, std::size_t first) {
        std::vector<std::string_view>& copies = texts.emplace_back(chunk.row_count);
        for (std::size_t row = 0; row < chunk.row_count; ++row) {
            if (values.is_null_at(first + row)) continue;
            const auto& text = values.at<std::string_view>(first + row);
            copies[row] = {keep(text.data(), text.size()), text.size()};
        }
        bytes += copies.size() * sizeof(std::string_view);
        return copies.data();
    }

    Chunk chunk;
    std::size_t bytes = 0;
    std::vector<std::unique_ptr<char[]>> blocks;
    std::deque<std::vector<std::string_view>> texts;
};

contract::Result<void> ResultRows::next_chunk() {
    row_ = 0;
    chunk_ = nullptr;
    if (rows_ != nullptr) {
        DLOG_TRY_ASSIGN(chunk_, rows_->next());
        if (chunk_ != nullptr) return {};
        affected_ = rows_->affected();
        rows_.reset();
        return {};
    }
    if (has_all()) {
        const auto end = std::ranges::upper_bound(ends_, position_);
        if (end == ends_.end()) return {};
        chunk_ = &kept_[static_cast<std::size_t>(end - ends_.begin())]->chunk;
        row_ = chunk_->row_count - static_cast<std::size_t>(*end - position_);
        return {};
    }
    if (!kept_.empty()) kept_.pop_front();
    if (kept_.empty()) return std::exchange(end_, {});
    chunk_ = &kept_.front()->chunk;
    return {};
}

contract::Result<bool> ResultRows::has_row() {
    while (chunk_ == nullptr || row_ == chunk_->row_count) {
        DLOG_TRY(next_chunk());
        is_past_end_ = chunk_ == nullptr;
        if (is_past_end_ || (chunk_->row_count == 0 && pause() != nullptr)) return false;
    }
    return true;
}

contract::Result<void> ResultRows::keep_all() {
    DLOG_ASSERT(chunk_ == nullptr && rows_ != nullptr && position_ == 0);
    if (pause() != nullptr) {
        return contract::fail(sqlstate::kFeatureNotSupported,
                              "a cursor over SUBSCRIBE cannot scroll");
    }
    detach();
    if (!end_ && end_.error().sqlstate == sqlstate::kProgramLimitExceeded) {
        end_.error().message = "a SCROLL cursor is limited to 16 MiB of rows";
        end_.error().hint = "Declare it without SCROLL.";
    }
    for (const auto& kept : kept_) {
        ends_.push_back(size() + static_cast<std::int64_t>(kept ? kept->chunk.row_count : 0));
    }
    return std::exchange(end_, {});
}

contract::Result<void> ResultRows::move_to(std::int64_t position) {
    if (has_all()) {
        position_ = std::min(position, size());
        is_past_end_ = false;
        chunk_ = nullptr;
        return {};
    }
    DLOG_ASSERT(position >= position_, position, position_);
    for (; position_ < position; step()) {
        DLOG_TRY_ASSIGN(const bool is_there, has_row());
        if (!is_there) break;
    }
    return {};
}

void ResultRows::detach() {
    if (rows_ == nullptr || pause() != nullptr) return;
    // Reserve the first entry for the current chunk, which `next_chunk` pops.
    kept_.emplace_back();
    if (chunk_ != nullptr) {
        kept_.front() = std::make_shared<const Kept>(*chunk_, row_, columns_);
        chunk_ = &kept_.front()->chunk;
        row_ = 0;
    }
    std::size_t bytes = 0;
    while (bytes <= kKeptBytesMax) {
        const auto next = rows_->next();
        if (!next) end_ = unexpected(next.error());
        if (!next || *next == nullptr) break;
        kept_.push_back(std::make_shared<const Kept>(**next, 0, columns_));
        bytes += kept_.back()->bytes;
    }
    if (bytes > kKeptBytesMax) {
        end_ = contract::fail(sqlstate::kProgramLimitExceeded,
                              "the remaining rows were discarded because another statement ran",
                              "Read a large result completely first, or use another connection.");
    }
    affected_ = rows_->affected();
    rows_.reset();
}

}  // namespace dlog::backend
