/// Handles one session's role and privilege queries and changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "contract/error.h"
#include "contract/node.h"
#include "grants/plan.h"
#include "grants/roles.h"
#include "grants/statement.h"
#include "ipc/messages/node.h"
#include "port/task.h"
#include "supervisor/internal_client.h"
#include "supervisor/requests/node_log.h"

namespace dlog::supervisor {

/// The methods mirror `contract::Node`. Changes are sent as Kafka requests on behalf of the user,
/// so they require the same privileges and are audited identically. Belongs to its core.
class AccessCalls {
  public:
    /// Both arguments must outlive this object.
    AccessCalls(NodeLog& log, const InternalAccess& access) : log_(log), access_(access) {}

    [[nodiscard]] grants::Access present_access() const;
    [[nodiscard]] std::vector<contract::Role> roles() const;
    [[nodiscard]] contract::Result<std::vector<contract::TablePrivileges>> grants() const;
    [[nodiscard]] contract::Result<contract::UserPrivileges> privileges_of(
        const std::string& role) const;
    [[nodiscard]] contract::Result<std::vector<contract::Error>> stage(
        const ipc::StageAccess& question);
    [[nodiscard]] port::Task<contract::Result<void>> commit(std::int32_t count);

  private:
    struct Staged {
        grants::Statement statement;
        std::optional<std::set<std::string>> seen;
        std::size_t bytes = 0;
    };

    /// Returns whether the user has the privilege on the cluster, or administers its tenant, both
    /// now and when the session started.
    [[nodiscard]] bool may_administer(access::Operation operation) const;
    [[nodiscard]] bool may_set_own_password() const;
    [[nodiscard]] grants::Tables tables(bool is_only_known) const;
    /// Plans the transaction's uncommitted role and privilege statements against the current ACLs.
    /// The resulting ACLs are left in `access`.
    [[nodiscard]] contract::Result<std::vector<grants::Step>> plan_staged(
        grants::Access& access) const;

    NodeLog& log_;
    const InternalAccess& access_;
    std::vector<Staged> staged_;
    std::optional<grants::Access> after_staged_;
};

}  // namespace dlog::supervisor
