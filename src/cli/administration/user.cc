#include "cli/administration/user.h"

#include <algorithm>
#include <expected>
#include <fstream>
#include <iostream>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/prompt.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/access.h"

namespace dlog::cli {

namespace {

using client::kPasswordBytesMax;
using port::Task;

/// Reads the first line of a file, or of standard input if `path` is "-".
std::expected<std::string, std::string> password_in(const std::string& path) {
    std::ifstream file;
    if (path != "-") file.open(path);
    std::istream& input = path == "-" ? std::cin : file;
    std::string line;
    if (!std::getline(input, line)) {
        return unexpected("cannot read a password from " + (path == "-" ? "standard input" : path));
    }
    if (line.ends_with('\r')) line.pop_back();
    return line;
}

std::expected<std::string, std::string> typed_password(const std::string& user) {
    auto typed = prompt_secret("New password for " + printable(user) + ": ");
    if (!typed) {
        return unexpected(
            "a new password is needed: type it at a terminal, or give "
            "--password-file FILE");
    }
    DLOG_TRY_ASSIGN(const std::string again, prompt_secret("Again: "));
    if (again != *typed) return unexpected("the two passwords differ; nothing was changed");
    return typed;
}

Task<int> add_user(Session& session, std::string user, std::string password, bool is_json) {
    const auto outcome = co_await client::set_password(session.cluster, user, std::move(password),
                                                       session.deadline());
    if (!outcome) co_return tell(user, outcome.error());
    static_cast<void>(write_out(is_json ? json_object({{"added", json_string(user)}}) + "\n"
                                        : "added " + printable(user) + "\n"));
    co_return kOk;
}

Task<int> delete_users(Session& session, std::vector<std::string> names, bool is_json) {
    const auto users = co_await client::describe_users(session.cluster, session.deadline());
    if (!users) co_return tell(users.error());
    std::vector<std::string> deleted;
    std::string lines;
    for (const std::string& name : names) {
        const auto user = std::ranges::find(*users, name, &client::User::name);
        if (user == users->end()) {
            co_return tell(kFailed, "there is no user " + printable(name) +
                                        "\n  `dlog user list` shows the users");
        }
        const auto outcome =
            co_await client::delete_user(session.cluster, *user, session.deadline());
        if (!outcome) co_return tell(name, outcome.error());
        deleted.push_back(json_string(name));
        lines += "deleted " + printable(name) + "\n";
    }
    static_cast<void>(
        write_out(is_json ? json_object({{"deleted", json_array(deleted)}}) + "\n" : lines));
    co_return kOk;
}

Task<int> list_users(Session& session, bool is_json) {
    auto users = co_await client::describe_users(session.cluster, session.deadline());
    if (!users) co_return tell(users.error());
    std::ranges::sort(*users, {}, &client::User::name);
    std::vector<std::string> objects;
    std::vector<std::vector<std::string>> rows{{"user", "mechanisms"}};
    for (const client::User& user : *users) {
        std::vector<std::string> mechanisms;
        std::string text;
        for (const auto& [mechanism, iterations] : user.mechanisms) {
            mechanisms.push_back(json_string(name_of(mechanism)));
            text.append(text.empty() ? "" : ", ").append(name_of(mechanism));
        }
        objects.push_back(json_object(
            {{"user", json_string(user.name)}, {"mechanisms", json_array(mechanisms)}}));
        rows.push_back({user.name, text});
    }
    const std::string table = users->empty() ? "" : table_text(std::move(rows));
    static_cast<void>(write_out(is_json ? json_array(objects) + "\n" : table));
    co_return kOk;
}

}  // namespace

std::expected<std::string, std::string> new_password(const Invocation& invocation,
                                                     const std::string& user) {
    auto password = invocation.is_given("password-file")
                        ? password_in(invocation.option("password-file"))
                        : typed_password(user);
    if (password && (password->empty() || password->size() > kPasswordBytesMax))
        return unexpected("the password must be 1 to " + std::to_string(kPasswordBytesMax) +
                          " bytes");
    return password;
}

int user_add(const Invocation& invocation) {
    const auto password = new_password(invocation, invocation.arguments.front());
    if (!password) return tell(kUsage, password.error());
    const bool is_json = invocation.is_on("json");
    return run_session(invocation, [&](Session& session) {
        return add_user(session, invocation.arguments.front(), *password, is_json);
    });
}

int user_delete(const Invocation& invocation) {
    const bool is_json = invocation.is_on("json");
    return run_session(invocation, [&](Session& session) {
        return delete_users(session, invocation.arguments, is_json);
    });
}

int user_list(const Invocation& invocation) {
    const bool is_json = invocation.is_on("json");
    return run_session(invocation, [&](Session& session) { return list_users(session, is_json); });
}

}  // namespace dlog::cli
