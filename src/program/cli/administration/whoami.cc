#include "cli/administration/whoami.h"

#include <string>
#include <string_view>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/access.h"

namespace dlog::cli {

namespace {

using access::Reason;

std::string_view rights_text(Reason rights) {
    switch (rights) {
        case Reason::kOwner:
            return "everything, as the owner of the node's data folder";
        case Reason::kSuperUser:
            return "everything, as a super user";
        case Reason::kNoRulesAtAll:
            return "everything, as everybody: there are no rules yet";
        default:
            return "what the rules allow (`dlog acl test` asks them)";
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
                 {"host", json_string(caller.host)},
                 {"groups", array_json(caller.groups)},
                 {"roles", array_json(report->roles)},
                 {"is_owner", json_bool(report->rights == Reason::kOwner)},
                 {"is_super_user", json_bool(report->rights == Reason::kSuperUser)}}) +
            "\n"));
        co_return kOk;
    }
    const std::string proof = report->proof.empty() ? "nothing" : report->proof;
    static_cast<void>(
        write_out(table_text({{"you are", name},
                              {"signed in by", proof},
                              {"calling from", caller.host.empty() ? "-" : caller.host},
                              {"groups", names_text(caller.groups)},
                              {"roles", names_text(report->roles)},
                              {"you may do", std::string(rights_text(report->rights))}})));
    co_return kOk;
}

}  // namespace

int whoami(const Invocation& invocation) {
    const bool is_json = invocation.is_on("json");
    return run_session(invocation,
                       [is_json](Session& session) { return tell_caller(session, is_json); });
}

}  // namespace dlog::cli
