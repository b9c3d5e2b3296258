/// Copies the keyring of a topic with encryption=per-key to its mirror or restored topic. Requires
/// a super user.
///
/// Read the records with `kCopyClientId`, and the keyring after them. Store only the newest keyring
/// of a topic, because an older one can decrypt values that have since been erased.
#pragma once

#include <string>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/time.h"
#include "client/cluster.h"
#include "port/task.h"
#include "transfer/results.h"

namespace dlog::transfer {

struct ExportedKeyring {
    /// A printable string that changes whenever a key is destroyed.
    std::string version;
    /// The format is in docs/formats/keyring.md. Empty if `version` equals the caller's known
    /// version.
    Buffer bytes = {};
};

/// `known_version` is the version from the previous call, or empty. A call that returns no bytes is
/// cheap and not audited, so a mirror may poll every few seconds.
[[nodiscard]] port::Task<Result<ExportedKeyring>> export_keyring(client::Cluster& cluster,
                                                                 std::string topic,
                                                                 std::string known_version,
                                                                 Instant deadline);

/// Merges a keyring into that of `topic`, which is a copy of `source`. Keys destroyed in either
/// stay destroyed. Call it before appending the first records, so that consumers can decrypt them.
[[nodiscard]] port::Task<Result<void>> import_keyring(client::Cluster& cluster, std::string topic,
                                                      std::string source, Buffer keyring,
                                                      Instant deadline);

/// Returns a keyring with the keys of both, except those destroyed in either.
[[nodiscard]] Result<Buffer> merge_keyrings(ByteView one, ByteView other);

}  // namespace dlog::transfer
