#include <string>
#include <string_view>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "cli/administration/handlers.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/access.h"

namespace dlog::cli {

namespace {

using access::Reason;

std::string_view privileges_text(Reason privileges) {
    switch (privileges) {
        case Reason::kOwner:
            return "all (owner of the node's data directory)";
        case Reason::kSuperUser:
            return "all (super user)";
        case Reason::kNoRulesAtAll:
            return "all (no ACLs exist)";
        default:
            return "set by ACLs (see `dlog acl test`)";
    }
}

std::string names_text(const std::vector<std::string>& names) {
    return names.empty() ? "-" : joined(names);
}

std::string array_json(const std::vector<std::string>& names) {
    std::vector<std::string> words;
    for (const std::string& name : names) words.push_back(json_string(name));
    return json_array(words);
}

port::Task<int> tell_caller(Session& session, bool is_json) {
    const auto report = co_await client::describe_caller(session.cluster, session.deadline());
    if (!report) co_return tell(report.error());
    const access::Caller& caller = report->caller;
    const std::string name = caller.principal.text();
    if (is_json) {
        static_cast<void>(write_out(
            json_object(
                {{"principal", json_string(name)},
                 {"signed_in_by", report->proof.empty() ? "null" : json_string(report->proof)},
                 {"encryption",
                  report->encryption.empty() ? "null" : json_string(report->encryption)},
                 {"host", json_string(caller.host)},
                 {"groups", array_json(caller.groups)},
                 {"claims", '{' + joined(caller.claims, ",") + '}'},
                 {"roles", array_json(report->roles)},
                 {"is_owner", json_bool(report->privileges == Reason::kOwner)},
                 {"is_super_user", json_bool(report->privileges == Reason::kSuperUser)}}) +
            "\n"));
        co_return kOk;
    }
    const std::string proof = report->proof.empty() ? "none" : report->proof;
    std::vector<std::vector<std::string>> rows = {
        {"principal", name},
        {"authentication", proof},
        {"host", caller.host.empty() ? "-" : caller.host},
        {"groups", names_text(caller.groups)},
        {"roles", names_text(report->roles)},
        {"privileges", std::string(privileges_text(report->privileges))}};
    if (!report->encryption.empty()) rows.push_back({"encryption", report->encryption});
    if (!caller.claims.empty()) rows.push_back({"claims", joined(caller.claims)});
    static_cast<void>(write_out(table_text(rows)));
    co_return kOk;
}

}  // namespace

int whoami(const Invocation& invocation) {
    const bool is_json = invocation.is_on("json");
    return run_session(invocation,
                       [is_json](Session& session) { return tell_caller(session, is_json); });
}

}  // namespace dlog::cli
