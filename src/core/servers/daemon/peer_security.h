/// Authentication and encryption of connections between cluster nodes.
#pragma once

#include "daemon/config.h"
#include "tls/credentials.h"

namespace dlog::daemon {

struct PeerSecurity {
    /// Null if inter-node connections are plaintext.
    tls::CredentialsPtr credentials;
    /// Nodes without credentials may connect too.
    bool accepts_plain = false;
};

/// The error names the missing setting or the unusable file. Rejects a configuration that would let
/// anyone on the network join the cluster.
[[nodiscard]] ConfigResult<PeerSecurity> make_peer_security(const Config& config);

}  // namespace dlog::daemon
