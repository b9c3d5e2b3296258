/// A TLS identity that is reloaded when its files change.
#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "tls/identity.h"

namespace dlog::tls {

/// Shared by all cores. Established connections keep the identity that they started with.
class Credentials {
  public:
    using Load = std::function<IdentityResult()>;

    /// Creates credentials that are never reloaded.
    explicit Credentials(IdentityPtr identity) : identity_(std::move(identity)) {}
    /// `load` builds an identity from `files`. The error is a message for the operator.
    [[nodiscard]] static std::expected<std::shared_ptr<Credentials>, std::string> open(
        std::vector<std::string> files, Load load);

    [[nodiscard]] IdentityPtr identity() const;

    /// Reloads the files if they have changed, and returns true if it did. A change must be stable
    /// for two checks, because certificate and key are rarely written together. Invalid files are
    /// reported once and ignored. Blocks, and must not be called concurrently.
    [[nodiscard]] std::expected<bool, std::string> refresh();

  private:
    [[nodiscard]] std::string look() const;

    const std::vector<std::string> files_;
    const Load load_;
    mutable std::mutex mutex_;
    IdentityPtr identity_;
    // The state of the files (`look`) at the last load; `seen_` is that at the last check.
    std::string used_;
    std::string seen_;

    Credentials(std::vector<std::string> files, Load load);
};
using CredentialsPtr = std::shared_ptr<Credentials>;

/// Periodically refreshes the credentials until `stopping` is raised, and logs each change.
[[nodiscard]] port::Task<void> keep_reloading(port::Gate::Hold hold, const port::Ports* ports,
                                              port::StopSignal* stopping,
                                              CredentialsPtr credentials, std::string what);

}  // namespace dlog::tls
