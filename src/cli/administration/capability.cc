#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "access/capability/capability.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/result.h"
#include "base/time_text.h"
#include "cli/administration/acl_arguments.h"
#include "cli/administration/handlers.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/tokens.h"

namespace dlog::cli {

namespace {

using capability::Capability;
using capability::Macaroon;

std::expected<std::string, std::string> time_caveat(const std::string& expires) {
    const auto since = std::chrono::system_clock::now().time_since_epoch();
    const Timestamp now{std::chrono::duration_cast<std::chrono::milliseconds>(since).count()};
    const auto ago = parse_time("-" + expires, now);
    const auto ms = ago ? 2 * now.ms - ago->ms : parse_rfc3339(expires);
    if (ms) return "time < " + utc_text(Timestamp{*ms});
    return unexpected("--expires " + expires +
                      ": expected a duration such as 15m, or a time such as 2030-01-31T12:00:00Z");
}

/// Adds a caveat for each kind of option, and checks that a node would understand the result.
std::expected<Macaroon, std::string> narrowed(Macaroon macaroon, const Invocation& invocation) {
    if (invocation.is_given("group") && !invocation.is_given("topic"))
        return unexpected("--group requires --topic");
    if (invocation.is_given("replies") && !invocation.is_given("actor"))
        return unexpected("--replies requires --actor");
    const auto values_of = [&](const char* option, const std::string& prefix = "") {
        return joined(invocation.all(option), "", [&](const std::string& value) {
            return ' ' + prefix + capability::escape_value(value);
        });
    };
    for (const auto& [name, values] :
         {std::pair("topic", values_of("topic") + values_of("group", "group:")),
          std::pair("key", values_of("key")), std::pair("operation", values_of("operation")),
          std::pair("actor", values_of("actor") + values_of("replies"))}) {
        if (!values.empty()) macaroon.add_caveat(name + (" =" + values));
    }
    if (invocation.is_given("expires")) {
        DLOG_TRY_ASSIGN(std::string caveat, time_caveat(invocation.option("expires")));
        macaroon.add_caveat(std::move(caveat));
    }
    const auto parsed = Macaroon::parse(macaroon.text());
    const auto understood = parsed ? Capability::of(*parsed) : unexpected(parsed.error());
    if (!understood) {
        return unexpected("the capability would be invalid: " + understood.error() +
                          "\n  `dlog help capability narrow` lists the values");
    }
    return macaroon;
}

std::expected<Macaroon, std::string> read_macaroon(const Invocation& invocation) {
    const std::string path = invocation.arguments.empty() ? "/dev/stdin" : invocation.arguments[0];
    DLOG_TRY_ASSIGN(std::string text, read_text(path));
    text.erase(text.find_last_not_of(" \t\r\n") + 1);
    auto macaroon = Macaroon::parse(text);
    if (!macaroon) return unexpected(path + " holds no capability: " + macaroon.error());
    return macaroon;
}

int print_macaroon(const std::expected<Macaroon, std::string>& macaroon) {
    if (!macaroon) return tell(kUsage, macaroon.error());
    return write_out(macaroon->text() + "\n") ? kOk : kFailed;
}

port::Task<int> issue_capability(Session& session, Invocation invocation) {
    client::TokenOptions options;
    if (invocation.is_given("owner")) options.owner = principal_text(invocation.option("owner"));
    const auto token = co_await client::create_token(session.cluster, options, session.deadline());
    if (!token && token.error().code == protocol::ErrorCode::kDelegationTokenRequestNotAllowed) {
        co_return tell(tell(token.error()),
                       "authenticate with --profile, or run this on the node's machine with\n"
                       "  --bootstrap unix:DATA_DIR/dlog.sock --owner USER");
    }
    if (!token) co_return tell(token.error());
    const auto macaroon = narrowed(Macaroon::mint(token->id, token->password), invocation);
    if (macaroon && invocation.is_given("expires") &&
        Capability::of(*macaroon)->expires() > token->expires) {
        tell(kOk, "the capability ends with its delegation token at " + utc_text(token->expires) +
                      "\n  `dlog token renew " + token->id + "` extends that, up to " +
                      utc_text(token->ends));
    }
    co_return print_macaroon(macaroon);
}

}  // namespace

int capability_issue(const Invocation& invocation) {
    // Invalid options must not leave a delegation token behind.
    const auto trial = narrowed(Macaroon::mint("", ""), invocation);
    if (!trial) return tell(kUsage, trial.error());
    return run_session(invocation,
                       [&](Session& session) { return issue_capability(session, invocation); });
}

int capability_narrow(const Invocation& invocation) {
    const auto wide = read_macaroon(invocation);
    const auto narrow = wide ? narrowed(*wide, invocation) : wide;
    if (narrow && narrow == wide)
        return tell(kUsage, "no caveat: use --topic, --key, --operation, --actor or --expires");
    return print_macaroon(narrow);
}

int capability_inspect(const Invocation& invocation) {
    const auto macaroon = read_macaroon(invocation);
    if (!macaroon) return tell(kUsage, macaroon.error());
    std::vector<std::vector<std::string>> rows{{"token", macaroon->identifier}};
    std::vector<std::string> caveats;
    for (const std::string& caveat : macaroon->caveats) {
        rows.push_back({"caveat", caveat});
        caveats.push_back(json_string(caveat));
    }
    const std::string json = json_object(
        {{"token", json_string(macaroon->identifier)}, {"caveats", json_array(caveats)}});
    static_cast<void>(write_out(invocation.is_on("json") ? json + "\n" : table_text(rows)));
    const auto understood = Capability::of(*macaroon);
    return understood ? kOk : tell(kFailed, "nodes reject this capability: " + understood.error());
}

}  // namespace dlog::cli
