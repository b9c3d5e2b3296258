/// Writes requests that change the cluster to the audit log before the response is sent.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <type_traits>
#include <vector>

#include "access/entries.h"
#include "kafka/request.h"
#include "port/task.h"
#include "protocol/error_code.h"

namespace dlog::kafka {

/// The resources that a request changed and its outcome, collected while it is handled.
struct Trail {
    /// Sorted and unique, for example `topic:orders`.
    std::set<std::string> resources;
    /// The first error in the response; kNone when there is none.
    protocol::ErrorCode outcome = protocol::ErrorCode::kNone;
    /// The users, roles and ACLs that the request may change. A role includes its members and ACLs.
    std::optional<access::Entries> touched;
    bool is_dry_run = false;
    /// The ACLs allowed at least one operation other than Describe.
    bool is_partly_allowed = false;
};

/// Adds a name that had no ACL check of its own, such as a user name, to the resources in the
/// request's audit event.
void note_subject(const Request& request, std::string subject);

/// These record that the request may change the user, role or ACL, and also call `note_subject`.
void note_user(const Request& request, const std::string& name);
void note_role(const Request& request, const std::string& name);
void note_rule(const Request& request, const access::Rule& rule);
/// Marks a validate-only request. It is audited only if the ACLs deny it.
void note_dry_run(const Request& request, bool is_dry_run);

/// Calls the request's handler. A change to topics, ACLs, groups or the cluster is in the audit log
/// when this returns.
[[nodiscard]] port::Task<Response> handle_audited(Request request);
/// Delays a tenant's change on the node that receives it, where no RPC can time out.
[[nodiscard]] port::Task<Response> handle_throttled(Request request,
                                                    port::Task<Response> (*handler)(Request));

template <class Part>
[[nodiscard]] protocol::ErrorCode first_error_of(const Part& part);

/// Returns the first error in a list within a response, or kNone.
template <class Part>
[[nodiscard]] protocol::ErrorCode first_error_of(const std::vector<Part>& parts) {
    if constexpr (std::is_class_v<Part>) {
        for (const Part& part : parts) {
            const protocol::ErrorCode code = first_error_of(part);
            if (code != protocol::ErrorCode::kNone) return code;
        }
    }
    return protocol::ErrorCode::kNone;
}

/// Checks the fields in which Kafka's admin responses carry error codes.
template <class Part>
protocol::ErrorCode first_error_of(const Part& part) {
    protocol::ErrorCode code = protocol::ErrorCode::kNone;
    const auto look = [&code](protocol::ErrorCode found) {
        if (code == protocol::ErrorCode::kNone) code = found;
    };
    if constexpr (requires { look(part.error_code); }) look(part.error_code);
    if constexpr (requires { first_error_of(part.topics); }) look(first_error_of(part.topics));
    if constexpr (requires { first_error_of(part.responses); }) {
        look(first_error_of(part.responses));
    }
    if constexpr (requires { first_error_of(part.results); }) look(first_error_of(part.results));
    if constexpr (requires { first_error_of(part.partitions); }) {
        look(first_error_of(part.partitions));
    }
    if constexpr (requires { first_error_of(part.entries); }) look(first_error_of(part.entries));
    return code;
}

}  // namespace dlog::kafka
