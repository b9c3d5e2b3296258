/// Writes the rows of COPY FROM STDIN to a topic atomically.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "backend/copy_binary.h"
#include "backend/copy_text.h"
#include "contract/engine.h"

namespace dlog::backend {

/// Belongs to one session, through which it runs its statements.
class CopyWriter {
  public:
    [[nodiscard]] static contract::Result<std::unique_ptr<CopyWriter>> begin(
        contract::Session& session, const CopyCommand& command, pgtypes::Encoding encoding);

    [[nodiscard]] std::size_t column_count() const { return columns_.size(); }
    [[nodiscard]] contract::Result<void> feed(std::string_view bytes);
    /// Returns the number of rows written, which then become visible to readers.
    [[nodiscard]] contract::Result<std::uint64_t> finish(contract::Session& session);
    /// Rolls back the COPY, so that readers see none of its rows.
    void give_up(contract::Session& session) const;

  private:
    /// The approximate amount of data per INSERT.
    static constexpr std::size_t kInsertBytes = std::size_t{4} << 20;

    CopyWriter(const CopyCommand& command, std::vector<std::string> names, bool owns_transaction);
    /// Passes the next chunk of a file to the engine. nullopt marks the end of the file.
    [[nodiscard]] contract::Result<void> pass_on(std::optional<std::string> piece);
    void keep();
    [[nodiscard]] contract::Result<void> write();

    const bool owns_transaction_;
    /// The bytes are a Parquet file, which the engine reads.
    const bool is_file_;
    pgtypes::Encoding encoding_ = pgtypes::Encoding::kUtf8;
    CopyReader reader_;
    std::optional<BinaryCopyReader> binary_reader_;  ///< replaces `reader_` for binary COPY
    /// The INSERT statement. Its parameters are one array per column, or one chunk of a Parquet
    /// file.
    std::unique_ptr<contract::Statement> insert_;
    /// One PostgreSQL array literal per column, still without the closing brace.
    std::vector<std::optional<std::string>> columns_;
    std::size_t kept_bytes_ = 0;
    std::vector<CopyReader::Value> values_;
    std::uint64_t row_count_ = 0;
};

/// Runs a statement to completion and returns the number of affected rows.
[[nodiscard]] contract::Result<std::uint64_t> run_to_end(
    contract::Statement& statement, std::span<const std::optional<std::string>> values);
/// Like `run_to_end`, for a statement without parameters.
[[nodiscard]] contract::Result<std::uint64_t> run_text(contract::Session& session,
                                                       std::string_view text);

}  // namespace dlog::backend
