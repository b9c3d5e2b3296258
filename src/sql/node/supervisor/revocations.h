/// Finds the sessions that a change of the metadata must terminate.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "node/core.h"
#include "supervisor/privileges.h"
#include "wire/error.h"

namespace dlog::supervisor {

/// Valid until the core's metadata changes again.
class Revocations {
  public:
    /// All sessions have already passed a check under the ACLs `checked`, which may be null.
    explicit Revocations(const node::Core& core, const access::Rules* checked = nullptr)
        : core_(core), checked_(checked) {}

    /// Returns the error for a session that has lost its user, its database or a privilege.
    [[nodiscard]] std::optional<wire::Error> find(const Privileges& session,
                                                  const std::string& database);

  private:
    const node::Core& core_;
    const access::Rules* const checked_;
    /// The current privileges of the callers so far, because many sessions share one.
    std::vector<Privileges> current_;
};

}  // namespace dlog::supervisor
