/// Stores a node's keyrings (the encryption keys of one topic each) as
/// `<topic id>-<number>.keyring` in a dedicated directory. The number increases with each change of
/// the keyring.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "integrity/sealing/keyring.h"
#include "port/disk.h"
#include "port/task.h"

namespace dlog::keyrings {

/// The caller must not make concurrent calls for the same topic.
class KeyringFiles {
  public:
    KeyringFiles(port::Disk& disk, std::string dir) : disk_(disk), dir_(std::move(dir)) {}

    /// An error names a corrupt or unreadable file, which stays on disk until `replace`.
    using Saved = std::map<TopicId, std::expected<sealing::Keyring, std::string>>;
    /// Reads all keyrings, and wipes older versions left behind by a crash.
    [[nodiscard]] port::Task<std::expected<Saved, std::string>> open();

    /// On success, the new keyring is on stable storage and the old file has been overwritten.
    /// After an error, the old keyring exists, or both do.
    [[nodiscard]] port::Task<port::DiskResult<void>> replace(TopicId topic, Buffer keyring);
    /// Wipes and removes the topic's files. After a crash, the next startup completes the removal.
    [[nodiscard]] port::Task<port::DiskResult<void>> remove(TopicId topic);

  private:
    using Numbers = std::map<TopicId, std::vector<std::uint64_t>>;

    [[nodiscard]] std::string path_of(TopicId topic, std::uint64_t number) const;
    [[nodiscard]] std::string new_path_of(TopicId topic) const;
    [[nodiscard]] port::Task<port::DiskResult<Numbers>> list();
    [[nodiscard]] port::Task<std::expected<sealing::Keyring, std::string>> read(std::string path);
    /// Wipes the topic's files with lower numbers. Their removal is durable only after the
    /// directory is synced.
    [[nodiscard]] port::Task<port::DiskResult<void>> wipe_before(TopicId topic,
                                                                 std::uint64_t number);
    /// Overwrites a file with zeros and removes it. A missing file is not an error.
    [[nodiscard]] port::Task<port::DiskResult<void>> wipe(std::string path);
    [[nodiscard]] port::Task<port::DiskResult<void>> sync_dir();

    port::Disk& disk_;
    const std::string dir_;
    /// The numbers of each topic's existing files, ascending.
    Numbers numbers_;
};

}  // namespace dlog::keyrings
