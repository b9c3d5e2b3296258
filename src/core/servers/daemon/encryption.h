/// Sets up encryption at rest for a node and for commands
/// (docs/guides/cluster/encryption-at-rest.md).
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "atrest/encrypted_disk.h"
#include "atrest/key_store.h"
#include "daemon/config.h"
#include "objects/store.h"
#include "port/stop_signal.h"

namespace dlog::daemon {

/// Returns `encryption.key`, or nothing if `encryption.exclude` has "tier", "backup" or "iceberg".
[[nodiscard]] std::string master_keys_for(const Config& config, std::string_view use);
[[nodiscard]] ConfigResult<void> check_encryption(const Config& config);

/// Returns the keys of a store. `ports` are those of core 0.
[[nodiscard]] objects::Result<std::shared_ptr<atrest::KeyStore>> open_key_store(
    const port::Ports& ports, std::shared_ptr<objects::Store> store, std::string_view master_keys,
    std::string data_prefix = {});
[[nodiscard]] objects::Result<std::shared_ptr<atrest::KeyStore>> open_directory_keys(
    const port::Ports& ports, std::string data_dir, std::string_view master_keys);

/// Wraps the store of a tier or of backups. Iceberg tables stay readable for other programs.
[[nodiscard]] objects::StorePtr with_encryption(const port::Ports& ports,
                                                std::shared_ptr<objects::Store> store,
                                                std::shared_ptr<atrest::KeyStore> keys);

/// The encryption of a node's data directory, if it has any. Belongs to core 0.
class DirectoryEncryption {
  public:
    /// Loads or creates the keys. Returns `cores` with disks that use them.
    [[nodiscard]] port::Task<objects::Result<std::vector<port::Ports>>> open(
        std::vector<port::Ports> cores, const Config* config);
    /// Applies the keys that `dlog encryption rotate` adds, until `stop`.
    void follow_rotations();
    [[nodiscard]] port::Task<void> stop();

    /// Returns the encoded keys of an SQL engine's files, or nothing if encryption is off.
    [[nodiscard]] std::string engine_keys(const std::string& privileges) const;
    [[nodiscard]] std::string metrics_text() const;

  private:
    port::Task<void> poll(port::Gate::Hold hold);
    port::Task<port::DiskResult<void>> sync_keys();

    std::shared_ptr<atrest::KeyStore> store_;
    std::string keys_dir_;
    envelope::DataKeysPtr keys_;
    /// Engines do not follow rotations, because two processes with different keys could share
    /// files.
    envelope::DataKeysPtr startup_keys_;
    std::vector<std::unique_ptr<atrest::EncryptedDisk>> disks_;
    bool has_failed_ = false;
    port::StopSignal stopping_;
    port::Gate work_;
};

}  // namespace dlog::daemon
