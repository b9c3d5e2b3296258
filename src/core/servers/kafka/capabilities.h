/// Enforces capabilities (docs/guides/cluster/capabilities.md).
///
/// The `access::Caller` of a holder is the issuer, without the caveats, so it must never reach
/// another node or component. Three rules ensure that: only this gateway accepts a capability, its
/// requests are never forwarded, and it may use only APIs that authorize through `kafka::may`.
#pragma once

#include <string_view>

#include "access/capability/capability.h"
#include "access/rule.h"
#include "base/buffer.h"
#include "kafka/authentication.h"
#include "kafka/request.h"

namespace dlog::kafka {

/// Returns null unless the client authenticated with a capability. The result stays valid while the
/// request is handled, because re-authentication waits for all earlier requests.
[[nodiscard]] inline const capability::Capability* capability_of(const Request& request) {
    return request.member != nullptr ? request.member->session.capability.get() : nullptr;
}

/// Whether the session has a capability that has expired or was revoked.
[[nodiscard]] bool has_lapsed(const node::Core& core, const Session& session);

/// Call it before each request of a holder. Returns why the connection must close, or nothing.
[[nodiscard]] std::string_view admit_holder(const Request& request);

/// Whether the member's capability, if any, permits the operation. It ignores the time and the
/// issuer's ACLs, and any thread may call it during a request.
[[nodiscard]] bool is_within_capability(const Member* member, access::Operation operation,
                                        access::ResourceType type, std::string_view name);

/// Applies `Capability::producer_id`. Leaves a corrupt batch unchanged, for validation to reject.
void isolate_producer(const capability::Capability& capability, Buffer& batch);

}  // namespace dlog::kafka
