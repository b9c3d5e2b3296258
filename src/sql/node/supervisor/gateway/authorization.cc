#include "supervisor/gateway/authorization.h"

#include <algorithm>
#include <utility>

#include "access/caller_text.h"
#include "access/rules.h"
#include "base/ascii.h"
#include "base/lookup.h"
#include "base/result.h"
#include "base/split.h"
#include "base/sqlstate.h"
#include "contract/writer.h"
#include "metadata/backupplan/plan.h"
#include "metadata/copy_origin.h"
#include "metadata/state.h"
#include "node/tier_settings.h"
#include "node/topic_access.h"
#include "objects/location.h"
#include "schema/authors.h"

namespace dlog::gateway {

using access::Operation;

namespace {

std::unexpected<contract::Error> denied(const std::string& reason, std::string hint = {}) {
    return contract::fail(sqlstate::kInsufficientPrivilege, "permission denied " + reason,
                          std::move(hint));
}

std::string action_on(Operation operation, const std::string& url) {
    return (operation == Operation::kRead ? "to read " : "to write to ") + url;
}

/// A server may have many names, so endpoints are not compared. GCS also serves S3's protocol.
bool may_share_bucket(const schema::ObjectUrl& one, const schema::ObjectUrl& other) {
    return !one.bucket.empty() && (one.scheme == "az") == (other.scheme == "az") &&
           equal_ignoring_case(one.bucket, other.bucket);
}

schema::ObjectUrl bucket_prefix_of(std::string_view location) {
    const auto at = objects::parse_location(location);
    if (!at) return {};
    return {.scheme = at->scheme, .bucket = at->bucket, .key = at->prefix};
}

/// Azure may drop the dots at the end of a segment. The result ends with a slash.
std::string without_final_dots(std::string_view key) {
    std::string result;
    for (const std::string_view name : split_at(key, '/')) {
        if (!name.empty()) result.append(name.substr(0, name.find_last_not_of('.') + 1)) += '/';
    }
    return result;
}

}  // namespace

std::string_view directory_of(const Settings& settings, const schema::ObjectUrl& url) {
    const std::string path = '/' + std::string(url.prefix());
    std::string_view longest;
    for (const std::string& directory : settings.directories) {
        if (path.starts_with(directory) && directory.size() > longest.size()) longest = directory;
    }
    return longest;
}

bool Authorizer::is_super(const access::Caller& caller) const {
    // In a cluster without ACLs every client is an administrator, as in `node::author_of`.
    const access::Rules& rules = core_.view->state().rules();
    return (rules.size() == 0 && core_.config.access.is_open_without_rules) ||
           access::is_super_user(rules.without_rules(core_.config.access, caller));
}

std::vector<User> Authorizer::authors_of(const metadata::TopicState& topic) const {
    schema::Authors names = schema::AuthorList(topic.descriptor().authors)
                                .of(schema::external_text(*topic.descriptor().external));
    if (names.empty()) names.emplace(schema::kUnknownAuthor);
    std::vector<User> authors;
    for (const std::string& name : names) {
        const std::optional<access::Caller> caller = access::parse_caller(name);
        const auto may = [this, caller](Operation operation, std::string_view location) {
            return caller && node::may_use_topic(core_.view->state(), core_.config.access, *caller,
                                                 operation, location);
        };
        authors.push_back(
            {caller.value_or(access::Caller{.principal = {.type = name, .name = {}}}), may});
    }
    return authors;
}

const std::vector<Authorizer::Location>& Authorizer::locations() {
    if (seen_.lock() == core_.view) return locations_;
    seen_ = core_.view;
    locations_.clear();
    for (const auto& [name, topic] : core_.view->state().topics()) {
        const auto& external = topic->descriptor().external;
        // A hidden topic has another name too. A rename would put the location under other ACLs.
        if (!external || name != topic->catalog.first_name) continue;
        if (external->kind != schema::External::Kind::kLocation) continue;
        if (std::ranges::all_of(authors_of(*topic),
                                [this](const User& one) { return is_super(one.caller); })) {
            locations_.push_back({std::string(name), *schema::parse_object_url(external->url)});
        }
    }
    return locations_;
}

contract::Result<schema::ObjectUrl> Authorizer::resolve(std::span<const User> users,
                                                        Operation operation,
                                                        std::string_view text) {
    auto url = schema::parse_object_url(text);
    if (!url) return contract::fail(sqlstate::kInvalidParameterValue, url.error());
    const std::string action = action_on(operation, url->text());
    const bool are_super =
        std::ranges::all_of(users, [this](const User& user) { return is_super(user.caller); });
    if (!url->parameters.empty()) {
        if (are_super) return *std::move(url);
        return denied(action + ": only super users may name an endpoint, region or account",
                      "Omit the ? and what follows it. The external location provides them.");
    }
    const Location* best = nullptr;
    const Location* conflicting = nullptr;
    for (const Location& location : locations()) {
        const auto may_use = [&](const User& user) { return user.may(operation, location.name); };
        if (!location.url.contains(*url) || (!are_super && !std::ranges::all_of(users, may_use)))
            continue;
        if (best == nullptr || location.url.key.size() > best->url.key.size()) {
            best = &location;
            conflicting = nullptr;
        } else if (location.url.key == best->url.key &&
                   location.url.parameters != best->url.parameters) {
            conflicting = &location;
        }
    }
    if (best == nullptr && !are_super) {
        return denied(action, std::string("A super user must CREATE EXTERNAL LOCATION above it, "
                                          "and GRANT ") +
                                  (operation == Operation::kRead ? "SELECT" : "INSERT") +
                                  " on that location.");
    }
    if (conflicting != nullptr) {
        return contract::fail(sqlstate::kInvalidParameterValue,
                              url->text() + " is ambiguous: the external locations " + best->name +
                                  " and " + conflicting->name + " have different parameters");
    }
    if (url->scheme == "file" && directory_of(settings_, *url).empty()) {
        return denied(action + ": it is not in a directory that this node allows",
                      "Start each node with --external-dir DIRECTORY.");
    }
    if (best != nullptr) url->parameters = best->url.parameters;
    return *std::move(url);
}

contract::Result<schema::ObjectUrl> Authorizer::authorize_url(const User& user, Operation operation,
                                                              std::string_view url) {
    DLOG_TRY_ASSIGN(schema::ObjectUrl resolved, resolve({&user, 1}, operation, url));
    DLOG_TRY(check_key(user, operation, resolved, resolved.prefix()));
    return resolved;
}

contract::Result<schema::ObjectUrl> Authorizer::authorize_table(const User& user,
                                                                std::string_view table_id,
                                                                std::string_view url) {
    const auto id = metadata::parse_topic_id_hex(table_id);
    const metadata::TopicPtr topic = id ? core_.view->state().topic(*id) : nullptr;
    if (topic == nullptr)
        return contract::fail(sqlstate::kUndefinedTable, "the external table has been dropped");
    const std::string& name = topic->catalog.current.name;
    if (!user.may(Operation::kRead, topic->name)) {
        return denied(user.may(Operation::kDescribe, topic->name) ? "to read \"" + name + '"'
                                                                  : "to read the external table");
    }
    const auto& external = topic->descriptor().external;
    if (!external || external->kind != schema::External::Kind::kTable)
        return contract::fail(sqlstate::kWrongObjectType, name + " is not an external table");
    if (external->url != url) return std::unexpected(contract::outdated_definition(name));
    auto resolved = resolve(authors_of(*topic), Operation::kRead, url);
    if (!resolved && resolved.error().sqlstate == sqlstate::kInsufficientPrivilege) {
        resolved.error().detail = "The external table \"" + name +
                                  "\" uses the privileges of the user who defined it, whom the "
                                  "topic setting sql.authors names.";
    }
    if (resolved) DLOG_TRY(check_key(user, Operation::kRead, *resolved, resolved->prefix()));
    return resolved;
}

contract::Result<void> Authorizer::check_definition(const User& user, std::string_view text) {
    const auto external = schema::parse_external(text);
    if (!external) return contract::fail(sqlstate::kInvalidParameterValue, external.error());
    if (external->kind == schema::External::Kind::kLocation && !is_super(user.caller))
        return denied("to create an external location: only super users may");
    DLOG_TRY(authorize_url(user, Operation::kRead, external->url));
    return {};
}

contract::Result<void> Authorizer::check_key(const User& user, Operation operation,
                                             const schema::ObjectUrl& url, std::string_view key) {
    if (!tier_) {
        tier_ = bucket_prefix_of(core_.config.tier ? core_.config.tier->url : "");
        backups_ = bucket_prefix_of(core_.config.backups ? core_.config.backups->url : "");
    }
    // A directory is protected when the node starts, by rejecting `Settings::directories` that
    // overlap it.
    const bool is_read = operation == Operation::kRead;
    const auto overlaps = [&](const schema::ObjectUrl& own) {
        if (!may_share_bucket(own, url) || (is_read && is_super(user.caller))) return false;
        // If only matching keys were rejected, the error would reveal which keys exist.
        return (is_read && key == url.prefix() && url.selects(own.key)) ||
               without_final_dots(key).starts_with(without_final_dots(own.key));
    };
    if (overlaps(*tier_)) {
        return denied(
            action_on(operation, url.text()) + ": it overlaps the objects of tiered storage",
            "Use another prefix than that of --tier.");
    }
    if (!overlaps(backups_)) return {};
    return denied(action_on(operation, url.text()) + ": it overlaps the scheduled backups",
                  "Use another prefix than that of --backup-url.");
}

}  // namespace dlog::gateway
