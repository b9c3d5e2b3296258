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

#include "answers/copy_binary.h"
#include "answers/copy_text.h"
#include "engine/engine.h"

namespace dlog::answers {

/// Belongs to a session whose calls it makes.
class CopyWriter {
  public:
    [[nodiscard]] static engine::Result<std::unique_ptr<CopyWriter>> begin(
        engine::Session& session, const CopyCommand& command, forms::Encoding encoding);

    [[nodiscard]] std::size_t column_count() const { return columns_.size(); }
    [[nodiscard]] engine::Result<void> feed(std::string_view bytes);
    /// Returns how many rows were written, which readers then see.
    [[nodiscard]] engine::Result<std::uint64_t> finish(engine::Session& session);
    /// Undoes the copy, so that no reader sees any of it.
    void give_up(engine::Session& session) const;

  private:
    /// An INSERT takes about so much.
    static constexpr std::size_t kInsertBytes = std::size_t{4} << 20;

    CopyWriter(const CopyCommand& command, std::vector<std::string> names, bool owns_transaction);
    /// Gives the engine the next piece of a file. Without a piece the file ends.
    [[nodiscard]] engine::Result<void> pass_on(std::optional<std::string> piece);
    void keep();
    [[nodiscard]] engine::Result<void> write();

    const bool owns_transaction_;
    /// The bytes are a Parquet file, which the engine reads.
    const bool is_file_;
    forms::Encoding encoding_ = forms::Encoding::kUtf8;
    CopyReader reader_;
    std::optional<BinaryCopyReader> binary_reader_;  ///< reads instead, if the format is binary
    /// Takes an array for each column, or the pieces of a file.
    std::unique_ptr<engine::Statement> insert_;
    /// The arrays so far, as PostgreSQL writes them but for the brace at the end.
    std::vector<std::optional<std::string>> columns_;
    std::size_t kept_bytes_ = 0;
    std::vector<CopyReader::Value> values_;
    std::uint64_t row_count_ = 0;
};

/// Runs a statement to its end; returns how many rows it has changed.
[[nodiscard]] engine::Result<std::uint64_t> run_to_end(
    engine::Statement& statement, std::span<const std::optional<std::string>> values);
/// Like `run_to_end`, for a statement without parameters.
[[nodiscard]] engine::Result<std::uint64_t> run_text(engine::Session& session,
                                                     std::string_view text);

}  // namespace dlog::answers
