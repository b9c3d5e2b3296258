#include "web/cookie.h"

#include <algorithm>
#include <vector>

#include "base/bytes.h"
#include "base/hex.h"
#include "base/json.h"
#include "base/trim.h"
#include "crypto/digest/base64.h"
#include "crypto/digest/hash.h"
#include "metadata/settings/sign_outs.h"
#include "sasl/json.h"

namespace dlog::web {

namespace {

using digest::Hash;

/// Browsers store 4,096 bytes per cookie, including the name (RFC 6265 §6.1).
constexpr std::size_t kValueBytesMax = 4'000;

/// The signature covers the user's credentials, so changing the password or deleting the user
/// invalidates the cookie.
digest::Bytes signature_of(const metadata::State& state, std::string_view user,
                           std::string_view claims) {
    digest::Bytes key =
        digest::hmac(Hash::kSha256, as_bytes(state.secret()), as_bytes("cookie of the console"));
    if (const metadata::ScramCredentials* const credentials = state.scram_users().find(user)) {
        for (const auto& [mechanism, credential] : *credentials)
            key = digest::hmac(Hash::kSha256, key, credential.stored_key);
    }
    return digest::hmac(Hash::kSha256, key, as_bytes(claims));
}

std::string signed_value(const metadata::State& state, const access::Caller& caller,
                         Timestamp end) {
    // Names need not be UTF-8, and must come back byte for byte.
    const auto name_json = [](std::string_view name) {
        return json_string(digest::to_base64url(as_bytes(name)));
    };
    const std::int64_t after_ms = metadata::last_sign_out_ms(state, caller.principal.name);
    const std::string claims = json_object({{"user", name_json(caller.principal.name)},
                                            {"groups", json_array(caller.groups, name_json)},
                                            {"claims", json_array(caller.claims, name_json)},
                                            {"after_ms", std::to_string(after_ms)},
                                            {"end_ms", std::to_string(end.ms)}});
    return digest::to_base64url(as_bytes(claims)) + '.' +
           digest::to_base64url(signature_of(state, caller.principal.name, claims));
}

std::string name_in(std::string_view text) {
    return std::string(as_text(digest::from_base64url(text).value_or(digest::Bytes())));
}

}  // namespace

std::string cookie_name(const metadata::State& state) {
    const digest::Bytes hash = digest::hash_of(Hash::kSha256, as_bytes(state.cluster_id()));
    return "dlog-" + hex(ByteView(hash).first(4));
}

std::optional<std::string_view> find_cookie(std::string_view header, std::string_view name) {
    while (!header.empty()) {
        const std::size_t end = std::min(header.find(';'), header.size());
        const std::string_view pair = trim(header.substr(0, end));
        if (pair.starts_with(name) && pair.substr(name.size()).starts_with('='))
            return pair.substr(name.size() + 1);
        header.remove_prefix(std::min(end + 1, header.size()));
    }
    return std::nullopt;
}

std::optional<std::string> make_cookie(const metadata::State& state, access::Caller caller,
                                       Timestamp end) {
    if (state.secret().empty()) return std::nullopt;
    const bool has_claims = !caller.claims.empty();
    caller = state.rules().without_unused_claims(std::move(caller));
    // The session must remain recognizable as that of a token (metadata::may_change_own_password).
    if (has_claims && caller.claims.empty()) caller.claims.emplace_back(R"("":true)");
    std::string value = signed_value(state, caller, end);
    if (value.size() <= kValueBytesMax) return value;
    // Some LDAP users have hundreds of groups. Only conditions need those without a role.
    std::erase_if(caller.groups, [&](const std::string& group) {
        return state.rules().roles_of({.principal = {.name = ""}, .groups = {group}}).empty();
    });
    caller.groups.emplace_back(access::kUnknownGroups);
    value = signed_value(state, caller, end);
    if (value.size() > kValueBytesMax) return std::nullopt;
    return value;
}

std::optional<access::Caller> read_cookie(const metadata::State& state, std::string_view value,
                                          Timestamp now) {
    const std::size_t dot = value.find('.');
    if (state.secret().empty() || dot == value.npos || value.size() > kValueBytesMax)
        return std::nullopt;
    const auto text = digest::from_base64url(value.substr(0, dot));
    const auto signature = digest::from_base64url(value.substr(dot + 1));
    const auto claims = text ? sasl::Json::parse(as_text(*text)) : std::nullopt;
    if (!claims || !signature) return std::nullopt;
    access::Caller caller{.principal = {.name = name_in(claims->text("user").value_or(""))}};
    if (!digest::equal_in_constant_time(*signature,
                                        signature_of(state, caller.principal.name, as_text(*text))))
        return std::nullopt;
    if (claims->number("end_ms").value_or(0) <= static_cast<double>(now.ms)) return std::nullopt;
    const std::int64_t sign_out_ms = metadata::last_sign_out_ms(state, caller.principal.name);
    if (claims->number("after_ms").value_or(0) < static_cast<double>(sign_out_ms))
        return std::nullopt;
    for (const std::string& group : claims->texts("groups").value_or(std::vector<std::string>()))
        caller.groups.push_back(name_in(group));
    for (const std::string& claim : claims->texts("claims").value_or(std::vector<std::string>()))
        caller.claims.push_back(name_in(claim));
    caller.user_id = metadata::user_id_of(state, caller.principal.name);
    return caller;
}

}  // namespace dlog::web
