/// Buffers rows on disk until a table file is built from them.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "files/open_file.h"
#include "tablefiles/mapped/error.h"
#include "tablefiles/tablefile/row.h"

namespace dlog::mapped {

/// Uses 8 bytes of memory per row. Its file is unlinked, so it disappears when the process exits.
class Spool {
  public:
    [[nodiscard]] static Result<Spool> beside(const std::string& path);

    [[nodiscard]] std::uint64_t bytes() const { return written_ + unwritten_.size(); }
    [[nodiscard]] Result<void> add(const tablefile::Row& row);
    /// The rows are valid until the next call, or until the spool is moved.
    [[nodiscard]] Result<tablefile::Rows> rows();

  private:
    explicit Spool(files::OpenFile file) : file_(std::move(file)) {}
    [[nodiscard]] Result<void> flush();

    files::OpenFile file_;
    files::Mapping mapping_;
    std::uint64_t written_ = 0;
    std::vector<std::uint8_t> unwritten_;
    std::vector<std::uint64_t> positions_;
};

}  // namespace dlog::mapped
