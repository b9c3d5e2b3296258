/// Column files on their way from one engine to another. A copy is the file's name as its first
/// piece, and then its bytes.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "columnar/copy_request.h"
#include "columnar/offset_span.h"
#include "columnstore/column_store.h"
#include "contract/log.h"
#include "contract/table_copy.h"

namespace dlog::duck {

/// Returns null if no file fits the request. It reads no bytes.
[[nodiscard]] ColumnFilePtr find_requested(ColumnStore& store, const std::string& topic_id,
                                           const columnar::CopyRequest& request);
/// Returns null if no file fits the request, or if that file is damaged.
[[nodiscard]] std::unique_ptr<contract::TableCopy> copy_requested(
    ColumnStore& store, const std::string& topic_id, const columnar::CopyRequest& request);

/// Returns `head` as the first piece, and then the file's bytes, if there is a file.
[[nodiscard]] std::unique_ptr<contract::TableCopy> stream_file(std::string head, ColumnFilePtr file);
/// Waits for the next bytes. Returns nothing at the end, after an error, or if `pause` returns
/// false.
[[nodiscard]] std::optional<std::string_view> next_piece(contract::TableCopy& copy,
                                                         const std::function<bool()>& pause);
/// Adds the rest of `copy` to the store. Returns null if the bytes do not match the name's
/// checksum. Throws if the store cannot write them.
[[nodiscard]] ColumnFilePtr receive_file(contract::TableCopy& copy, ColumnStore& store,
                                         const columnar::FileName& name,
                                         std::int64_t replaced_bytes,
                                         const std::function<bool()>& pause);

/// Fetches the files of one partition from other engines. Its functions return whether the store
/// has a new file, and throw if the store cannot write it. For one thread at a time.
class ColumnCopies {
  public:
    /// The partition as it is now.
    struct Target {
        ColumnStore& store;
        contract::Log& log;
        const contract::TopicPtr& topic;
        std::int32_t partition = 0;
        columnar::Stretch offsets;
        /// As `contract::ColumnKeeper::Turn::pause`.
        const std::function<bool()>& pause;
    };

    /// Asks for the file that has this offset.
    [[nodiscard]] bool fetch(const Target& target, std::int64_t offset);
    /// Asks for the first gap, unless it has just done so in vain. Without `wants_all`, only
    /// offsets that a statement has read are gaps, and it asks once after each statement.
    [[nodiscard]] bool fetch_first_gap(const Target& target, bool wants_all, std::int64_t now_ms);

    /// Shortens the offsets of a file that is about to be made, so that it ends where a refused
    /// copy does. The next copy then begins at its end.
    [[nodiscard]] columnar::Stretch aligned(columnar::Stretch made) const;

  private:
    struct Miss {
        std::int64_t at_ms = 0;
        std::int64_t read_count = 0;  ///< `ColumnStore::read_count` at that time
    };
    std::optional<Miss> miss_;
    /// From the offset that was asked for to the end of the file that came and was of no use.
    columnar::Stretch refused_;
};

}  // namespace dlog::duck
