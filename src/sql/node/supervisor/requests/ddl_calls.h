/// Authorizes and audits the DDL of one SQL session, and keeps its hidden topics.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "contract/error.h"
#include "metadata/catalog/changes.h"
#include "port/task.h"
#include "supervisor/internal_client.h"
#include "supervisor/requests/access_calls.h"
#include "supervisor/requests/node_log.h"
#include "wire/ipc/messages/log.h"

namespace dlog::supervisor {

[[nodiscard]] protocol::ErrorCode audited_outcome(const contract::Result<void>& outcome);

/// A change needs the privileges of the equivalent Kafka requests, and is audited under their
/// names. A rename is a deletion and a creation. It also needs Read on the old name and Write on
/// the new one, because it moves records between their ACLs. Belongs to its core. Call `co_await
/// close()` before destroying it.
class DdlCalls {
  public:
    /// The topics that each equivalent request names.
    using Actions = std::map<std::string, std::set<std::string>>;
    struct Plan {
        metadata::Prepare change = {};
        Actions actions = {};
        std::size_t deleted_partitions = 0;
        /// The users and roles that can become owners, if a change names one.
        std::optional<grants::Access> owners = {};
    };

    /// Both arguments must outlive this object.
    DdlCalls(NodeLog& log, const InternalAccess& access) : log_(log), access_(access) {}
    DdlCalls(const DdlCalls&) = delete;
    DdlCalls& operator=(const DdlCalls&) = delete;

    /// See `contract::Log::create_hidden`.
    [[nodiscard]] port::Task<contract::Result<TopicId>> create_hidden(ipc::CreateTopic request);
    /// Deletes a topic by its reserved name.
    [[nodiscard]] port::Task<contract::Result<void>> purge(std::string name, bool is_check);
    /// Checks the privileges for `request->changes`. Unless it `is_check`, waits for the user's
    /// mutation quota.
    [[nodiscard]] port::Task<contract::Result<Plan>> plan(const ipc::WriteRecords* request,
                                                          const AccessCalls* roles);
    /// Returns when the outcome is in the audit log.
    [[nodiscard]] port::Task<void> audit(Actions actions, contract::Result<void> outcome);
    /// Deletes the topics that the session has created and not committed.
    [[nodiscard]] port::Task<void> close();

  private:
    using Change = ipc::WriteRecords::CatalogChangeData;

    [[nodiscard]] contract::Result<void> add_change(const Change& change, Plan& plan) const;
    /// Adds each action before it checks its privilege, so that a denial is audited.
    [[nodiscard]] contract::Result<void> authorize(const Change& change,
                                                   const node::TopicView& topic,
                                                   Actions& actions) const;
    [[nodiscard]] contract::Result<std::string> authorize_owner(const node::TopicView& topic,
                                                                const std::string& role,
                                                                const grants::Access& owners) const;
    [[nodiscard]] port::Task<contract::Result<void>> admit(std::size_t partitions);
    /// Removes the topics from `created_` that are committed or deleted, or that a pending change
    /// decides.
    void forget_committed();

    NodeLog& log_;
    const InternalAccess& access_;
    /// The value is false until the controller has confirmed the creation.
    std::map<TopicId, bool> created_;
};

}  // namespace dlog::supervisor
