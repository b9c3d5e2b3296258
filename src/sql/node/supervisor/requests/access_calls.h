/// Handles one session's role and privilege queries and changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "contract/error.h"
#include "contract/node.h"
#include "metadata/catalog/changes.h"
#include "port/task.h"
#include "sasl/scram_credential.h"
#include "statements/grants/plan.h"
#include "statements/grants/roles.h"
#include "statements/grants/statement.h"
#include "supervisor/internal_client.h"
#include "supervisor/requests/node_log.h"
#include "wire/ipc/messages/node.h"

namespace dlog::supervisor {

/// The methods mirror `contract::Node`. A change needs the privileges of the equivalent Kafka
/// requests, and is audited under their names. Belongs to its core.
class AccessCalls {
  public:
    struct Staged {
        grants::Statement statement;
        std::optional<std::set<std::string>> seen;
        std::size_t bytes = 0;
        std::size_t record_count = 0;  ///< of its plan when it was staged
        /// For the password that the statement may set.
        std::map<sasl::ScramMechanism, sasl::ScramCredential> credentials = {};
    };
    struct Commit {
        std::vector<Staged> statements;
        /// The latest plan, and the metadata for which it was made.
        std::vector<metadata::AccessRecord> records = {};
        metadata::Image planned_for = {};
    };

    /// Both arguments must outlive this object.
    AccessCalls(NodeLog& log, const InternalAccess& access) : log_(log), access_(access) {}

    [[nodiscard]] grants::Access present_access() const;
    /// Returns the users, roles and ACLs as the first `count` staged statements leave them.
    [[nodiscard]] port::Task<contract::Result<grants::Access>> access_after(
        std::int32_t count) const;
    [[nodiscard]] std::vector<contract::Role> roles(const grants::Access& access) const;
    [[nodiscard]] contract::Result<std::vector<contract::TablePrivileges>> grants(
        const grants::Access& access) const;
    [[nodiscard]] contract::Result<contract::UserPrivileges> privileges_of(
        const grants::Access& access, const std::string& role) const;
    [[nodiscard]] port::Task<contract::Result<std::vector<contract::Error>>> stage(
        const ipc::StageAccess* question);
    /// Returns the users, roles and ACLs as the staged statements leave them, or else the present
    /// ones. It can include statements that were rolled back.
    [[nodiscard]] grants::Access staged_access() const {
        return after_staged_ ? *after_staged_ : present_access();
    }
    /// Returns the first `count` staged statements, and discards the rest.
    [[nodiscard]] contract::Result<Commit> take_staged(std::int32_t count);
    /// Authorizes and plans the statements for the present privileges, and for the topics as
    /// `change` leaves them. Sets `change.access`.
    [[nodiscard]] port::Task<contract::Result<void>> plan(Commit* commit,
                                                          metadata::Prepare* change) const;
    /// Returns when the outcome is in the audit log.
    [[nodiscard]] port::Task<void> audit(const Commit* commit, protocol::ErrorCode outcome);

  private:
    /// Returns whether the user has the privilege on the cluster, or administers its tenant, both
    /// now and when the session started.
    [[nodiscard]] bool may_administer(access::Operation operation) const;
    [[nodiscard]] bool may_set_own_password() const;
    [[nodiscard]] contract::Result<void> authorize(const grants::Statement& statement) const;
    [[nodiscard]] grants::Tables tables(bool is_only_known,
                                        std::span<const metadata::TopicChange> changes = {}) const;
    [[nodiscard]] port::Task<contract::Result<std::vector<contract::Error>>> stage_next(
        const ipc::StageAccess* question);
    /// Plans one statement in a turn of its own, at the tenant's cost.
    [[nodiscard]] port::Task<contract::Result<grants::Plan>> plan_in_turn(
        const Staged* staged, const grants::Tables* tables, grants::Access* access) const;
    [[nodiscard]] port::Task<void> await_credit() const;
    void charge(Duration cpu_time) const;
    [[nodiscard]] std::size_t records_max() const;
    /// The checks of the equivalent Kafka requests, on the result of the planner.
    [[nodiscard]] bool may_write(const metadata::AccessRecord& record, bool is_administrator) const;

    NodeLog& log_;
    const InternalAccess& access_;
    std::vector<Staged> staged_;
    std::optional<grants::Access> after_staged_;
    bool is_staging_ = false;
};

}  // namespace dlog::supervisor
