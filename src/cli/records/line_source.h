/// Reads lines from standard input or files. Reads run on the thread pool, so a slow pipe does not
/// block the event loop.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "port/spawn.h"
#include "port/task.h"

namespace dlog::cli {

/// Owned by one core.
class LineSource {
  public:
    static constexpr std::size_t kLineBytesMax = std::size_t{256} << 20;

    /// If `files` is empty, reads standard input.
    LineSource(port::Spawn& spawn, std::vector<std::string> files)
        : spawn_(spawn), files_(std::move(files)) {}
    LineSource(const LineSource&) = delete;
    LineSource& operator=(const LineSource&) = delete;
    ~LineSource();

    /// Reads the next chunk. Returns false at the end of all input. Errors name the unreadable
    /// file.
    [[nodiscard]] port::Task<std::expected<bool, std::string>> read_more();
    /// Returns the next complete line without its newline, valid until `read_more`, or nullopt if
    /// more input is needed. The last line need not end with a newline.
    [[nodiscard]] std::optional<std::string_view> next_line();

    [[nodiscard]] std::uint64_t bytes_read() const { return bytes_read_; }
    /// The total size of the files; 0 if unknown.
    [[nodiscard]] std::uint64_t total_bytes() const { return total_bytes_; }
    /// Computes the total size of the files. Fails if a file does not exist.
    [[nodiscard]] std::expected<void, std::string> measure();

  private:
    [[nodiscard]] std::expected<bool, std::string> open_next();

    port::Spawn& spawn_;
    std::vector<std::string> files_;
    std::size_t next_file_ = 0;
    int fd_ = -1;
    std::string buffer_;
    std::size_t line_start_ = 0;
    std::size_t searched_ = 0;
    bool is_at_end_ = false;
    std::uint64_t bytes_read_ = 0;
    std::uint64_t total_bytes_ = 0;
};

}  // namespace dlog::cli
