/// A node's proof settings: the external servers (witnesses) that verify and co-sign the signed
/// checkpoints of its verified topics.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "base/time.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::node {

/// Sends HTTP POST requests to servers outside the cluster. Used by all cores.
class HttpPoster {
  public:
    struct PostResponse {
        int status = 0;
        std::string body;
    };

    virtual ~HttpPoster() = default;
    /// `ports` must be those of the calling core. Returns an error message if there is no response.
    [[nodiscard]] virtual port::Task<std::expected<PostResponse, std::string>> post(
        const port::Ports* ports, std::string url, std::string body, Duration timeout) = 0;
};

/// Ed25519 keys that stay in a hardware security module. Used by all cores.
class Hsm {
  public:
    enum class Role : std::uint8_t { kCluster, kNode };
    /// Raw bytes, or an error message.
    using Output = port::Task<std::expected<std::string, std::string>>;

    virtual ~Hsm() = default;
    [[nodiscard]] virtual bool has(Role role) const = 0;
    /// Returns the role's first key, which must exist. `caller` belongs to the calling core.
    virtual Output public_key(port::Spawn* caller, Role role) = 0;
    virtual Output sign(port::Spawn* caller, std::string public_key, std::string message) = 0;
};

/// Witnesses outside of the cluster (c2sp.org/tlog-witness).
struct ExternalWitnesses {
    struct Place {
        std::string key;  ///< "NAME+ID+KEY", already validated.
        std::string url;  ///< Has no trailing "/".
    };
    std::vector<Place> places = {};
    /// The number of witnesses that must sign a checkpoint before it is published.
    std::size_t required = 0;
};

struct ProofConfig {
    ExternalWitnesses witnesses;              ///< proofs.witnesses, proofs.witnesses.required
    ExternalWitnesses checkpoints_witnesses;  ///< proofs.checkpoints.witnesses[.required]
    /// proofs.checkpoints.interval.ms; 0 disables writing to the topic `__checkpoints`.
    Duration checkpoints_interval = seconds(10);
    bool signs_with_ml_dsa = false;  ///< proofs.ml.dsa
    /// Null if there are no witnesses.
    std::shared_ptr<HttpPoster> poster = nullptr;
    /// proofs.signing.key, proofs.node.key. May be null.
    Hsm* hsm = nullptr;

    [[nodiscard]] bool uses_hsm(Hsm::Role role) const { return hsm != nullptr && hsm->has(role); }
};

}  // namespace dlog::node
