/// Takes the keyring of a topic with encryption=per-key to its copy. Only super users may.
///
/// Read the records with `kCopyClientId`, and the keyring after them. Store only the newest keyring
/// of a topic: an older one decrypts values that were forgotten since.
#pragma once

#include <string>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/time.h"
#include "client/cluster.h"
#include "port/task.h"
#include "transfer/notes.h"

namespace dlog::transfer {

struct ExportedKeyring {
    /// Printable. It changes when a key is forgotten.
    std::string version;
    /// As docs/formats/keyring.md describes it. Empty if `version` is the known one.
    Buffer bytes = {};
};

/// `known_version` is that of the last call, or empty. A call that returns no bytes is cheap and
/// not audited, so a mirror may make one every few seconds.
[[nodiscard]] port::Task<Result<ExportedKeyring>> export_keyring(client::Cluster& cluster,
                                                                 std::string topic,
                                                                 std::string known_version,
                                                                 Instant deadline);

/// Merges a keyring into that of the copy of `source`. Keys that either of them has forgotten stay
/// forgotten. Call it before the first records are appended, so that readers can decrypt them.
[[nodiscard]] port::Task<Result<void>> import_keyring(client::Cluster& cluster, std::string topic,
                                                      std::string source, Buffer keyring,
                                                      Instant deadline);

/// Returns an error if the bytes are no keyring.
[[nodiscard]] Result<void> check_keyring(ByteView keyring);

/// Returns a keyring with the keys of both, except those that either has forgotten.
[[nodiscard]] Result<Buffer> merge_keyrings(ByteView one, ByteView other);

}  // namespace dlog::transfer
