/// Answers what one session asks about roles and rights, and makes its changes of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ipc/messages/node.h"
#include "contract/error.h"
#include "contract/node.h"
#include "grants/plan.h"
#include "grants/roles.h"
#include "grants/statement.h"
#include "port/task.h"
#include "supervisor/internal_client.h"
#include "supervisor/requests/node_log.h"

namespace dlog::supervisor {

/// The functions are as in `contract::Node`. Changes are requests of a Kafka client in the user's
/// name, so they need the same rights and leave the same audit. Belongs to its core.
class AccessCalls {
  public:
    /// Both outlive it.
    AccessCalls(NodeLog& log, const InnerAccess& access) : log_(log), access_(access) {}

    [[nodiscard]] std::vector<contract::Role> roles() const;
    [[nodiscard]] contract::Result<std::vector<contract::TableRights>> grants() const;
    [[nodiscard]] contract::Result<contract::UserRights> rights_of(const std::string& role) const;
    [[nodiscard]] contract::Result<std::vector<contract::Error>> stage(
        const ipc::StageAccess& question);
    [[nodiscard]] port::Task<contract::Result<void>> commit(std::int32_t count);

  private:
    struct Staged {
        grants::Statement statement;
        std::optional<std::set<std::string>> seen;
        std::size_t bytes = 0;
    };

    /// Whether the rules allow it now, and did when the session began.
    [[nodiscard]] bool may_at_cluster(access::Operation operation) const;
    [[nodiscard]] grants::Access present_access() const;
    [[nodiscard]] grants::Tables tables(bool is_only_known) const;
    /// Plans all that is staged, from the present rules on, which become `access`.
    [[nodiscard]] contract::Result<std::vector<grants::Step>> plan_staged(
        grants::Access& access) const;

    NodeLog& log_;
    const InnerAccess& access_;
    std::vector<Staged> staged_;
    std::optional<grants::Access> after_staged_;
};

}  // namespace dlog::supervisor
