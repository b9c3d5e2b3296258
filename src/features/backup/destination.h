/// The file layout of a backup destination, which holds many backups, and functions to access it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "backup/error.h"
#include "backup/manifest.h"
#include "base/buffer.h"
#include "base/ids.h"
#include "objects/store.h"
#include "port/task.h"
#include "transfer/stored/destination.h"

namespace dlog::backup {

inline constexpr std::string_view kKeyringDir = "keyrings/";

/// Identifies a backup's manifest. The manifest of an unfinished backup lists the files written so
/// far.
struct Listed {
    std::string id;
    bool is_finished = true;

    [[nodiscard]] std::string name() const;
};

using stored::Destination;
using stored::Observer;

/// Lists all backups, oldest first. A backup that finishes during the call is listed, as either
/// finished or unfinished.
[[nodiscard]] port::Task<Result<std::vector<Listed>>> list_backups(Destination at);
/// Like `list_backups`, but returns only finished backups. Fails if there are none.
[[nodiscard]] port::Task<Result<std::vector<Listed>>> list_finished(Destination at);
/// Finds the backup whose id starts with `text`. Fails unless exactly one matches.
[[nodiscard]] Result<Listed> find_backup(const std::vector<Listed>& all, std::string_view text);

/// For a backup that has finished since it was listed, returns the final manifest.
[[nodiscard]] port::Task<Result<Manifest>> read_manifest(Destination at, Listed listed);
[[nodiscard]] port::Task<Result<void>> write_manifest(Destination at, const Manifest* manifest,
                                                      bool is_finished);

using FileSizes = std::map<std::string, std::uint64_t, std::less<>>;
[[nodiscard]] port::Task<Result<FileSizes>> list_data(Destination at);
[[nodiscard]] bool is_there(const FileSizes& sizes, const File& file);

/// Returns the directory for the files that backup `id` writes, with a trailing "/".
[[nodiscard]] std::string dir_of(std::string_view id);
/// Formats the offset as 20 digits, as in Kafka's segment file names.
[[nodiscard]] std::string offset_name(Offset offset);

[[nodiscard]] port::Task<Result<File>> write_small(Destination at, std::string name, Buffer bytes,
                                                   bool is_secret = false);
/// Fails unless the file has the expected size and hash.
[[nodiscard]] port::Task<Result<Buffer>> read_small(Destination at, File file);

/// Receives complete batches in offset order. `end` is the offset after the last batch.
using BatchSink = std::function<port::Task<Result<void>>(Buffer batches, Offset end)>;

/// Reads a segment block by block, and validates each batch's CRC, offsets and records before
/// passing it to `sink`, which may be empty. The file's hash is checked last.
[[nodiscard]] port::Task<Result<void>> read_segment(Destination at, const Segment* segment,
                                                    BatchSink sink);

/// Reads the file that contains the Merkle leaf of the deleted record at `offset`.
[[nodiscard]] port::Task<Result<Buffer>> read_leaves_at(Destination at,
                                                        const SavedPartition* partition,
                                                        Offset offset);

/// All backups of a topic share one keyring, so a destroyed key is gone from all of them.
[[nodiscard]] std::string keyring_dir(TopicId topic);
[[nodiscard]] port::Task<Result<Buffer>> read_keyring(Destination at, const SavedTopic* topic);
/// Merges `keyring` with the stored keyring, and replaces the stored one with the result.
[[nodiscard]] port::Task<Result<void>> write_keyring(Destination at, TopicId topic, std::string id,
                                                     Buffer keyring);

}  // namespace dlog::backup
