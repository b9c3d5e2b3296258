/// The server side of OAUTHBEARER for capabilities (docs/guides/cluster/capabilities.md).
#pragma once

#include <memory>
#include <utility>

#include "access/capability/capability.h"
#include "node/core.h"
#include "sasl/exchange.h"

namespace dlog::guard {

/// Verifies a macaroon against the core's delegation tokens, and passes other tokens on.
class CapabilityServer final : public sasl::ServerExchange {
  public:
    using Verified = std::shared_ptr<const capability::Capability>;

    /// `verified` receives the capability on success. If it is null, capabilities are rejected.
    /// `others` handles JWTs, and is null if no issuer is configured.
    CapabilityServer(const node::Core& core, Verified* verified,
                     std::unique_ptr<sasl::ServerExchange> others)
        : core_(core), verified_(verified), others_(std::move(others)) {}
    [[nodiscard]] std::expected<sasl::Reply, sasl::AuthFailure> step(ByteView message) override;

  private:
    [[nodiscard]] std::expected<sasl::Identity, std::string> verify(const std::string& text,
                                                                    const std::string& acts_as);

    const node::Core& core_;
    Verified* verified_;
    std::unique_ptr<sasl::ServerExchange> others_;
};

}  // namespace dlog::guard
