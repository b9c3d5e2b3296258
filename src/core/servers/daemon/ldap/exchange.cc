#include "daemon/ldap/exchange.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"
#include "daemon/ldap/template.h"

namespace dlog::ldap {

namespace {

/// Two results are enough to detect an ambiguous user name.
constexpr std::int32_t kUsersWanted = 2;

bool is_rejection(ResultCode code) {
    switch (code) {
        case ResultCode::kNoSuchObject:
        case ResultCode::kInvalidDnSyntax:
        case ResultCode::kInappropriateAuthentication:
        case ResultCode::kInvalidCredentials:
        case ResultCode::kInsufficientAccessRights:
        case ResultCode::kUnwillingToPerform:
            return true;
        default:
            return false;
    }
}

std::string result_text(const Response& response) {
    std::string text = "result " + std::to_string(static_cast<std::int32_t>(response.code));
    if (!response.diagnostic.empty()) text += ", " + printable(response.diagnostic.substr(0, 200));
    return text;
}

Exchange::Step end(Outcome::Kind kind, std::string reason) {
    return {.message = {}, .outcome = Outcome{.kind = kind, .reason = std::move(reason)}};
}

}  // namespace

std::expected<void, std::string> Plan::check() const {
    const Places places{{"user", "ann"}, {"dn", "uid=ann"}};
    const auto told = [](std::string_view what, const std::string& fault) {
        return unexpected(std::string(what) + " is invalid: " + fault);
    };
    if (user_name.empty()) {
        const auto filter = encode_filter(user_filter, places);
        if (!filter) return told("The user filter", filter.error());
        if (!user_filter.contains("{user}")) return told("The user filter", "it has no {user}");
    } else {
        const auto name = fill_name(user_name, places);
        if (!name) return told("The user DN template", name.error());
        if (!user_name.contains("{user}")) {
            return told("The user DN template", "it has no {user}");
        }
    }
    if (group_base.empty()) return {};
    const auto filter = encode_filter(group_filter, places);
    if (!filter) return told("The group filter", filter.error());
    return {};
}

Exchange::Exchange(const Plan& plan, std::string user, std::string password)
    : plan_(plan), user_(std::move(user)), password_(std::move(password)) {
    DLOG_ASSERT(!user_.empty() && !password_.empty());
}

Exchange::Step Exchange::begin() {
    if (!plan_.user_name.empty()) {
        auto name = fill_name(plan_.user_name, {{"user", user_}});
        DLOG_ASSERT(name.has_value());
        names_.push_back(*std::move(name));
        return bind_user();
    }
    return plan_.service_name.empty() ? find_user() : bind_service(Stage::kService);
}

Exchange::Step Exchange::bind_service(Stage stage) {
    stage_ = stage;
    return {.message = bind_request(++id_, plan_.service_name, plan_.service_password)};
}

Exchange::Step Exchange::find_user() {
    stage_ = Stage::kFindUser;
    auto filter = encode_filter(plan_.user_filter, {{"user", user_}});
    if (!filter) return end(Outcome::Kind::kFault, "invalid user filter: " + filter.error());
    return {.message = search_request(++id_, {.base = plan_.user_base,
                                              .filter = *std::move(filter),
                                              .size_limit = kUsersWanted})};
}

Exchange::Step Exchange::bind_user() {
    DLOG_ASSERT(names_.size() == 1 && !names_.front().empty(), names_.size());
    stage_ = Stage::kUser;
    return {.message = bind_request(++id_, names_.front(), password_)};
}

Exchange::Step Exchange::find_groups() {
    stage_ = Stage::kGroups;
    auto filter = encode_filter(plan_.group_filter, {{"user", user_}, {"dn", names_.front()}});
    if (!filter) return end(Outcome::Kind::kFault, "invalid group filter: " + filter.error());
    return {.message = search_request(++id_, {.base = plan_.group_base,
                                              .filter = *std::move(filter),
                                              .attribute = plan_.group_attribute,
                                              .size_limit = kGroupsMax})};
}

Exchange::Step Exchange::step(const Response& response) {
    // Message ID 0 is the server's notice of disconnection (RFC 4511 §4.4.1).
    if (response.id != id_) return fault("unexpected message ID in the response", response);
    const bool is_search = stage_ == Stage::kFindUser || stage_ == Stage::kGroups;
    const bool is_expected = is_search ? response.kind == Kind::kEntry ||
                                             response.kind == Kind::kReference ||
                                             response.kind == Kind::kSearchDone
                                       : response.kind == Kind::kBound;
    if (!is_expected) return fault("unexpected response type", response);
    switch (stage_) {
        case Stage::kService:
        case Stage::kServiceAgain:
            if (response.code != ResultCode::kSuccess) {
                return fault("the service account bind failed", response);
            }
            return stage_ == Stage::kService ? find_user() : find_groups();
        case Stage::kFindUser:
            return user_found(response);
        case Stage::kUser:
            return user_bound(response);
        case Stage::kGroups:
            return groups_found(response);
    }
    DLOG_UNREACHABLE();
}

Exchange::Step Exchange::user_found(const Response& response) {
    if (response.kind == Kind::kReference) return {};
    if (response.kind == Kind::kEntry) {
        names_.push_back(response.name);
        return {};
    }
    const bool is_done =
        response.code == ResultCode::kSuccess || response.code == ResultCode::kSizeLimitExceeded;
    if (!is_done) return fault("the user search failed", response);
    if (names_.empty()) return end(Outcome::Kind::kRefused, "LDAP has no such user");
    if (names_.size() > 1) {
        return end(Outcome::Kind::kRefused, "the name matches several LDAP users");
    }
    // No real user has an empty DN, and binding with one would be an anonymous bind.
    if (names_.front().empty()) return fault("the user's DN is empty", response);
    return bind_user();
}

Exchange::Step Exchange::user_bound(const Response& response) {
    if (is_rejection(response.code)) {
        return end(Outcome::Kind::kRefused, "LDAP rejected the password: " + result_text(response));
    }
    if (response.code != ResultCode::kSuccess) return fault("the user bind failed", response);
    if (plan_.group_base.empty()) return end(Outcome::Kind::kGood, {});
    return plan_.service_name.empty() ? find_groups() : bind_service(Stage::kServiceAgain);
}

Exchange::Step Exchange::groups_found(const Response& response) {
    if (response.kind == Kind::kReference) return {};
    if (response.kind == Kind::kEntry) {
        for (const std::string& name : response.values) {
            if (std::ranges::find(groups_, name) == groups_.end()) groups_.push_back(name);
            if (groups_.size() > kGroupsMax) break;
        }
        if (groups_.size() <= kGroupsMax) return {};
    }
    // Fail if the group list is incomplete, because a DENY ACL could apply to one of the missing
    // groups.
    if (groups_.size() > kGroupsMax || response.code == ResultCode::kSizeLimitExceeded)
        return end(Outcome::Kind::kRefused, "the user has too many LDAP groups to list them all");
    if (response.code != ResultCode::kSuccess) return fault("the group search failed", response);
    return {.message = {},
            .outcome = Outcome{.kind = Outcome::Kind::kGood, .groups = std::move(groups_)}};
}

Exchange::Step Exchange::fault(std::string_view what, const Response& response) {
    return end(Outcome::Kind::kFault, std::string(what) + ": " + result_text(response));
}

}  // namespace dlog::ldap
