#include "cli/target.h"

#include <cstdlib>

#include "base/result.h"
#include "cli/login.h"
#include "cli/parse.h"
#include "cli/prompt.h"
#include "client/cluster.h"

namespace dlog::cli {

namespace {

std::string variable(const char* name) {
    const char* const value = std::getenv(name);
    return value == nullptr ? "" : value;
}

std::expected<Settings, std::string> settings_of(const Invocation& invocation) {
    Settings settings;
    if (const std::string name = profile_name(invocation); !name.empty()) {
        DLOG_TRY_ASSIGN(settings, read_profile(name));
    }
    DLOG_TRY(add_given_settings(invocation, settings));
    return settings;
}

}  // namespace

std::string profile_name(const Invocation& invocation) {
    return invocation.is_given("profile") ? invocation.option("profile") : variable("DLOG_PROFILE");
}

std::expected<client::Security, std::string> security_of(const Settings& settings) {
    DLOG_TRY_ASSIGN(auto security, client::parse_security(settings));
    const auto token = settings.find("sasl.token.file");
    if (token == settings.end() || !token->second.ends_with(kLoginTokenEnding) ||
        security.sign_in == nullptr || security.sign_in->mechanism != sasl::Mechanism::kOauthBearer)
        return security;
    auto renewing = std::make_shared<client::Authenticator>(*security.sign_in);
    renewing->secret = [path = token->second] { return current_login_token(path); };
    DLOG_TRY(renewing->secret());
    security.sign_in = std::move(renewing);
    return security;
}

std::expected<void, std::string> add_given_settings(const Invocation& invocation,
                                                    Settings& settings) {
    for (const std::string& given : invocation.all("setting")) {
        const std::size_t equals = given.find('=');
        if (equals == given.npos || equals == 0) {
            return unexpected("-X \"" + given + "\" is not NAME=VALUE");
        }
        const std::string name = given.substr(0, equals);
        if (name == "sasl.password") {
            return unexpected(
                "a password on the command line is visible to every user of this machine\n  use -X "
                "sasl.password.file=FILE or DLOG_PASSWORD, or omit it to be prompted");
        }
        // Overriding the user invalidates the profile's password.
        if (name == "sasl.username") {
            settings.erase("sasl.password");
            settings.erase("sasl.password.file");
        }
        settings[name] = given.substr(equals + 1);
    }
    return {};
}

std::expected<void, std::string> add_password(Settings& settings) {
    const auto user = settings.find("sasl.username");
    if (user == settings.end() || settings.contains("sasl.password") ||
        settings.contains("sasl.password.file")) {
        return {};
    }
    std::string password = variable("DLOG_PASSWORD");
    if (password.empty()) {
        DLOG_TRY_ASSIGN(password, prompt_secret("Password for " + user->second + ": "));
    }
    settings["sasl.password"] = std::move(password);
    return {};
}

std::string bootstrap_without_profile(const Invocation& invocation) {
    const std::string common = variable("DLOG_BOOTSTRAP");
    return invocation.is_given("bootstrap") || common.empty() ? invocation.option("bootstrap")
                                                              : common;
}

std::string bootstrap_text(const Invocation& invocation) {
    if (!invocation.is_given("bootstrap")) {
        const Settings settings = settings_of(invocation).value_or(Settings());
        const auto found = settings.find("bootstrap.servers");
        if (found != settings.end()) return found->second;
    }
    return bootstrap_without_profile(invocation);
}

std::expected<Target, std::string> find_target(const Invocation& invocation) {
    DLOG_TRY_ASSIGN(Settings settings, settings_of(invocation));
    settings.erase("bootstrap.servers");
    auto endpoints = client::parse_bootstrap(bootstrap_text(invocation));
    if (!endpoints) return unexpected("--" + endpoints.error());
    DLOG_TRY(add_password(settings));
    DLOG_TRY_ASSIGN(auto security, security_of(settings));
    return Target{.bootstrap = *std::move(endpoints), .security = std::move(security)};
}

}  // namespace dlog::cli
