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
    /// The approximate memory of the values of one INSERT.
    static constexpr std::size_t kInsertBytes = std::size_t{2} << 20;

    CopyWriter(const CopyCommand& command, std::vector<std::string> names, bool owns_transaction);
    /// Passes the next chunk of a file to the engine. nullopt marks the end of the file.
    [[nodiscard]] contract::Result<void> pass_on(std::optional<std::string> piece);
    /// Appends the values of complete rows to `values_`. nullopt marks the end of the data.
    [[nodiscard]] contract::Result<void> parse(std::optional<std::string_view> bytes);
    [[nodiscard]] contract::Result<void> write();
    /// Returns the start of an error's context, as PostgreSQL words it.
    [[nodiscard]] std::string context_at(std::size_t line) const;

    const bool owns_transaction_;
    /// The bytes are files, which the engine reads.
    const bool is_file_;
    pgtypes::Encoding encoding_ = pgtypes::Encoding::kUtf8;
    CopyReader reader_;
    std::optional<BinaryCopyReader> binary_reader_;  ///< replaces `reader_` for binary COPY
    const std::string table_;
    const std::vector<std::string> columns_;
    /// Its parameters are the values of many rows, or one chunk of a file.
    std::unique_ptr<contract::Statement> insert_;
    /// The size of the data from which `values_` were parsed.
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
