#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/administration/acl_arguments.h"
#include "cli/administration/handlers.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/tokens.h"

namespace dlog::cli {

namespace {

using client::DelegationToken;
using port::Task;

std::string token_json(const DelegationToken& token, bool with_password) {
    std::vector<std::string> renewers;
    for (const std::string& renewer : token.renewers) renewers.push_back(json_string(renewer));
    return json_object({{"id", json_string(token.id)},
                        {"password", with_password ? json_string(token.password) : "null"},
                        {"owner", json_string(token.owner)},
                        {"requester", json_string(token.requester)},
                        {"renewers", json_array(renewers)},
                        {"expires", json_string(utc_text(token.expires))},
                        {"ends", json_string(utc_text(token.ends))}});
}

Task<int> issue_token(Session& session, client::TokenOptions wish, bool is_json) {
    const auto token =
        co_await client::create_token(session.cluster, std::move(wish), session.deadline());
    if (!token) co_return tell(token.error());
    if (is_json) {
        static_cast<void>(write_out(token_json(*token, true) + "\n"));
        co_return kOk;
    }
    static_cast<void>(write_out(table_text({{"user name", token->id},
                                            {"password", token->password},
                                            {"owner", token->owner},
                                            {"expires", utc_text(token->expires)},
                                            {"ends", utc_text(token->ends)}})));
    co_return kOk;
}

Task<int> list_tokens(Session& session, bool is_json) {
    const auto tokens = co_await client::describe_tokens(session.cluster, session.deadline());
    if (!tokens) co_return tell(tokens.error());
    std::vector<std::string> objects;
    std::vector<std::vector<std::string>> rows{{"id", "owner", "expires", "ends"}};
    for (const DelegationToken& token : *tokens) {
        objects.push_back(token_json(token, false));
        rows.push_back({token.id, token.owner, utc_text(token.expires), utc_text(token.ends)});
    }
    const std::string table = tokens->empty() ? "" : table_text(std::move(rows));
    static_cast<void>(write_out(is_json ? json_array(objects) + "\n" : table));
    co_return kOk;
}

/// Renews or expires the tokens in order, and stops at the first error.
Task<int> renew_or_expire_tokens(Session& session, std::vector<std::string> ids, bool renews) {
    const auto tokens = co_await client::describe_tokens(session.cluster, session.deadline());
    if (!tokens) co_return tell(tokens.error());
    for (const std::string& id : ids) {
        const auto token = std::ranges::find(*tokens, id, &DelegationToken::id);
        if (token == tokens->end()) {
            co_return tell(kFailed, "there is no token " + printable(id) +
                                        "\n  `dlog token list` shows the tokens");
        }
        std::string line;
        if (renews) {
            const auto expires =
                co_await client::renew_token(session.cluster, token->password, session.deadline());
            if (!expires) co_return tell(id, expires.error());
            line = printable(id) + " expires " + utc_text(*expires) + "\n";
        } else {
            const auto ended =
                co_await client::expire_token(session.cluster, token->password, session.deadline());
            if (!ended) co_return tell(id, ended.error());
            line = "expired " + printable(id) + "\n";
        }
        static_cast<void>(write_out(line));
    }
    co_return kOk;
}

}  // namespace

int token_create(const Invocation& invocation) {
    client::TokenOptions wish;
    if (invocation.is_given("owner")) wish.owner = principal_text(invocation.option("owner"));
    for (const std::string& renewer : invocation.all("renewer")) {
        wish.renewers.push_back(principal_text(renewer));
    }
    if (invocation.is_given("hours")) {
        const auto hours = whole_number("hours", invocation.option("hours"), 1, 87'600);
        if (!hours) return tell(kUsage, hours.error());
        wish.lifetime_ms = *hours * 3'600'000;
    }
    const bool is_json = invocation.is_on("json");
    return run_session(invocation,
                       [&](Session& session) { return issue_token(session, wish, is_json); });
}

int token_list(const Invocation& invocation) {
    const bool is_json = invocation.is_on("json");
    return run_session(invocation, [&](Session& session) { return list_tokens(session, is_json); });
}

int token_renew(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return renew_or_expire_tokens(session, invocation.arguments, true);
    });
}

int token_expire(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return renew_or_expire_tokens(session, invocation.arguments, false);
    });
}

}  // namespace dlog::cli
