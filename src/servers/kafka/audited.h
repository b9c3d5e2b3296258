/// Requests that change the cluster leave a trace before they are answered.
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

/// The resources that a request changed and how that ended, noted while it is handled.
struct Trail {
    /// As `topic:orders`; each once, in order.
    std::set<std::string> resources;
    /// The first error in the response; kNone when there is none.
    protocol::ErrorCode outcome = protocol::ErrorCode::kNone;
    /// The users, roles and rules that the request may change. A role stands for its members and
    /// its rules too.
    std::optional<access::Entries> touched;
    bool is_dry_run = false;
    /// The rules have allowed it more than to describe something.
    bool is_partly_allowed = false;
};

/// Adds to the trail what no rule was asked about, such as a user's name.
void note_subject(const Request& request, std::string subject);

/// The request may change this user, role or rule. Each also notes its subject.
void note_user(const Request& request, const std::string& name);
void note_role(const Request& request, const std::string& name);
void note_rule(const Request& request, const access::Rule& rule);
/// If the request only asks whether a change would succeed, it leaves a trace only if the rules
/// forbid it.
void note_dry_run(const Request& request, bool is_dry_run);

/// Calls the request's handler. A change of topics, rules, groups or the cluster is in the audit
/// when this returns.
[[nodiscard]] port::Task<Response> handle_audited(Request request);

template <class Part>
[[nodiscard]] protocol::ErrorCode first_error_of(const Part& part);

/// In a list of a response; kNone when there is none.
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

/// Looks at the places where Kafka's responses to changes have their errors.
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
