/// Writes rows that a client copies into a topic, all of them or none.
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

/// Belongs to a session whose calls it makes.
class CopyWriter {
  public:
    [[nodiscard]] static contract::Result<std::unique_ptr<CopyWriter>> begin(
        contract::Session& session, const CopyCommand& command, pgtypes::Encoding encoding);

    [[nodiscard]] std::size_t column_count() const { return columns_.size(); }
    [[nodiscard]] contract::Result<void> feed(std::string_view bytes);
    /// Returns how many rows were written, which readers then see.
    [[nodiscard]] contract::Result<std::uint64_t> finish(contract::Session& session);
    /// Undoes the copy, so that no reader sees any of it.
    void give_up(contract::Session& session) const;

  private:
    /// An INSERT takes about so much.
    static constexpr std::size_t kInsertBytes = std::size_t{4} << 20;

    CopyWriter(const CopyCommand& command, std::vector<std::string> names, bool owns_transaction);
    /// Gives the engine the next piece of a file. Without a piece the file ends.
    [[nodiscard]] contract::Result<void> pass_on(std::optional<std::string> piece);
    void keep();
    [[nodiscard]] contract::Result<void> write();

    const bool owns_transaction_;
    /// The bytes are a Parquet file, which the engine reads.
    const bool is_file_;
    pgtypes::Encoding encoding_ = pgtypes::Encoding::kUtf8;
    CopyReader reader_;
    std::optional<BinaryCopyReader> binary_reader_;  ///< reads instead, if the format is binary
    /// Takes an array for each column, or the pieces of a file.
    std::unique_ptr<contract::Statement> insert_;
    /// The arrays so far, as PostgreSQL writes them but for the brace at the end.
    std::vector<std::optional<std::string>> columns_;
    std::size_t kept_bytes_ = 0;
    std::vector<CopyReader::Value> values_;
    std::uint64_t row_count_ = 0;
};

/// Runs a statement to its end; returns how many rows it has changed.
[[nodiscard]] contract::Result<std::uint64_t> run_to_end(
    contract::Statement& statement, std::span<const std::optional<std::string>> values);
/// Like `run_to_end`, for a statement without parameters.
[[nodiscard]] contract::Result<std::uint64_t> run_text(contract::Session& session,
                                                     std::string_view text);

}  // namespace dlog::backend
