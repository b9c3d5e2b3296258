/// Transfers column files between SQL engines. The first piece of a transfer is the file name, and
/// the remaining pieces are the file's contents.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "columnstore/column_store.h"
#include "contract/log.h"
#include "contract/table_copy.h"
#include "iceberg/columnar/copy_request.h"
#include "iceberg/columnar/offset_span.h"

namespace dlog::duck {

/// Returns null if no file matches the request. Does not read the file.
[[nodiscard]] ColumnFilePtr find_requested(ColumnStore& store, const std::string& topic_id,
                                           const columnar::CopyRequest& request);
/// Returns null if no file matches the request, or if the matching file is corrupt.
[[nodiscard]] std::unique_ptr<contract::TableCopy> copy_requested(
    ColumnStore& store, const std::string& topic_id, const columnar::CopyRequest& request);

/// Streams `head` as the first piece, followed by the contents of `file` if it is not null.
[[nodiscard]] std::unique_ptr<contract::TableCopy> stream_file(std::string head,
                                                               const ColumnFilePtr& file);
/// Waits for the next bytes. Returns nothing at the end, after an error, or if `pause` returns
/// false.
[[nodiscard]] std::optional<std::string_view> next_piece(contract::TableCopy& copy,
                                                         const std::function<bool()>& pause);
/// Adds the remaining bytes of `copy` to the store as a column file. Returns null if they do not
/// match the checksum in the file name. Throws if the store cannot write them.
[[nodiscard]] ColumnFilePtr receive_file(contract::TableCopy& copy, ColumnStore& store,
                                         const columnar::FileName& name,
                                         std::int64_t replaced_bytes,
                                         const std::function<bool()>& pause);

/// Fetches the column files of one partition from other engines. The fetch functions return whether
/// the store gained a file, and throw if the store cannot write it. Not thread-safe.
class ColumnCopies {
  public:
    /// The partition for which column files are fetched, with its current state.
    struct Target {
        ColumnStore& store;
        contract::Log& log;
        const contract::TopicPtr& topic;
        std::int32_t partition = 0;
        columnar::OffsetSpan offsets;
        /// See `contract::ColumnMaintainer::Turn::pause`.
        const std::function<bool()>& pause;
    };

    /// Requests the file that contains `offset`.
    [[nodiscard]] bool fetch(const Target& target, std::int64_t offset);
    /// Requests a file for the first offset range that has none, unless a recent request failed.
    /// Without `wants_all`, it considers only offsets that a statement has read, and retries only
    /// once after each statement.
    [[nodiscard]] bool fetch_first_gap(const Target& target, bool wants_all, std::int64_t now_ms);

    /// Shortens the offset range of a file that this engine will build, so that it ends where
    /// another engine's rejected file ends. That engine's next file can then be fetched without
    /// overlap.
    [[nodiscard]] columnar::OffsetSpan aligned(columnar::OffsetSpan made) const;

  private:
    struct Miss {
        std::int64_t at_ms = 0;
        std::int64_t read_count = 0;  ///< `ColumnStore::read_count` when the fetch failed
    };
    std::optional<Miss> miss_;
    /// The range from the requested offset to the end of the last rejected copy.
    columnar::OffsetSpan rejected_;
};

}  // namespace dlog::duck
