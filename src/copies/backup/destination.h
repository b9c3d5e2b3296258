/// The files of a destination, which holds many backups: their names, and how they are read.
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
#include "port/ports.h"
#include "port/task.h"

namespace dlog::backup {

inline constexpr std::string_view kKeyringFolder = "keyrings/";

/// Names the manifest of a backup. The manifest of an unfinished backup lists its files so far.
struct Listed {
    std::string id;
    bool is_finished = true;

    [[nodiscard]] std::string name() const;
};

/// Receives the progress of long work, and notes for the user.
class Observer {
  public:
    virtual ~Observer() = default;
    /// Counts start at 0 again. `record_count` is an estimate.
    virtual void began(std::string_view /*step*/, std::int64_t /*record_count*/) {}
    virtual void advanced(std::int64_t /*record_count*/, std::uint64_t /*bytes*/) {}
    /// A sentence without its full stop, about something that the user may not expect.
    virtual void noted(std::string /*note*/) {}
};

/// Owns nothing. The ports, the store and the observer must outlive the work that uses them.
struct Destination {
    const port::Ports& ports;
    objects::Store& store;
    Observer& observer;
};

/// The oldest comes first. A backup that finishes meanwhile is listed, in one state or the other.
[[nodiscard]] port::Task<Result<std::vector<Listed>>> list_backups(Destination at);
/// Like `list_backups`, but only the finished ones. It is an error if there are none.
[[nodiscard]] port::Task<Result<std::vector<Listed>>> list_finished(Destination at);
/// Finds the one backup whose id begins with `text`.
[[nodiscard]] Result<Listed> find_backup(const std::vector<Listed>& all, std::string_view text);

/// For a backup that has finished since it was listed, returns the final manifest.
[[nodiscard]] port::Task<Result<Manifest>> read_manifest(Destination at, Listed listed);
[[nodiscard]] port::Task<Result<void>> write_manifest(Destination at, const Manifest* manifest,
                                                      bool is_finished);

using FileSizes = std::map<std::string, std::uint64_t, std::less<>>;
[[nodiscard]] port::Task<Result<FileSizes>> list_data(Destination at);
[[nodiscard]] bool is_there(const FileSizes& sizes, const File& file);

/// The folder of the files that a backup writes, with its "/".
[[nodiscard]] std::string folder_of(std::string_view id);
/// The offset in 20 digits, as Kafka names its segments.
[[nodiscard]] std::string offset_name(Offset offset);

[[nodiscard]] port::Task<Result<File>> write_small(Destination at, std::string name, Buffer bytes,
                                                   bool is_secret = false);
/// Fails unless the file has its size and hash.
[[nodiscard]] port::Task<Result<Buffer>> read_small(Destination at, File file);

/// Gets whole batches in the order of their offsets; `end` is the offset behind them.
using BatchSink = std::function<port::Task<Result<void>>(Buffer batches, Offset end)>;

/// Reads a segment block by block, and checks each batch's CRC, offsets and records before `sink`
/// gets it. The hash is checked last. `sink` may be empty.
[[nodiscard]] port::Task<Result<void>> read_segment(Destination at, const Segment* segment,
                                                    BatchSink sink);

/// Reads the file that has the leaf of the deleted record at `offset`.
[[nodiscard]] port::Task<Result<Buffer>> read_leaves_at(Destination at,
                                                        const SavedPartition* partition,
                                                        Offset offset);

/// All backups of a topic share one keyring, so a key that was forgotten is gone from all of them.
[[nodiscard]] std::string keyring_folder(TopicId topic);
[[nodiscard]] port::Task<Result<Buffer>> read_keyring(Destination at, const SavedTopic* topic);
/// Merges `keyring` with the stored one, and replaces that.
[[nodiscard]] port::Task<Result<void>> write_keyring(Destination at, TopicId topic, std::string id,
                                                     Buffer keyring);

}  // namespace dlog::backup
