/// The key files of a data directory or an object store.
///
/// The data keys are the union of all key files, so writers need no lock, which buckets lack:
/// 1. Nodes that find a new store at the same time each add a key, and later read the others'.
/// 2. A rotation loads all files, and adds a key.
/// 3. It writes all keys to two new files, under the current master key.
/// 4. It removes the files that it has loaded. After a crash at any step, the union is complete.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "atrest/master_key.h"
#include "crypto/envelope/key_file.h"
#include "objects/store.h"
#include "port/ports.h"
#include "port/sync.h"

namespace dlog::atrest {

inline constexpr std::string_view kKeysPrefix = "encryption-keys/";

/// Belongs to core 0.
class KeyStore {
  public:
    using Keys = objects::Result<envelope::DataKeysPtr>;
    enum class Mode : std::uint8_t { kRead, kCreate };

    /// The store counts as unencrypted if it has no key file, but an
    /// object whose name starts with `data_prefix`.
    KeyStore(const port::Ports& ports, std::shared_ptr<objects::Store> store, MasterKeys masters,
             std::string data_prefix = {});

    /// Reads new key files, and returns all keys. The master key is used only for a file that has
    /// an unknown key. Returns null if encryption is off, or with kRead if the store is empty.
    /// Fails with kDenied if no master key opens a file, or if only one of the store and this
    /// object uses encryption.
    [[nodiscard]] port::Task<Keys> load(Mode mode);
    /// Adds a data key, and wraps all keys with the first master key. Must not overlap other calls.
    [[nodiscard]] port::Task<Keys> rotate();

    [[nodiscard]] bool has_master_key() const { return !masters_.empty(); }
    [[nodiscard]] const port::Ports& ports() const { return ports_; }

  private:
    port::Task<Keys> load_in_turn(Mode mode);
    port::Task<objects::Result<void>> read_files();
    port::Task<objects::Result<void>> open_file(envelope::KeyFile file);
    port::Task<objects::Result<void>> add_key();

    const port::Ports ports_;
    const std::shared_ptr<objects::Store> store_;
    const MasterKeys masters_;
    const std::string data_prefix_;
    envelope::DataKeysPtr keys_;
    /// The files whose keys are all in `keys_`.
    std::vector<std::string> loaded_;
    port::Gate loading_;
    std::uint64_t failure_count_ = 0;
    objects::Error last_failure_;
};

}  // namespace dlog::atrest
