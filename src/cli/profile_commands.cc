// Definitions of `login`, `logout` and `profile`.
#include "cli/login.h"
#include "cli/options.h"
#include "cli/profile.h"

namespace dlog::cli {

namespace {

Argument profile_argument() {
    return {.name = "PROFILE", .documentation = "the profile's name"};
}

Command profile_add_command() {
    return {
        .name = "profile add",
        .run = profile_add,
        .summary = "Save a cluster's address and credentials as a connection profile",
        .description =
            "Select a profile with --profile NAME or DLOG_PROFILE. The password comes from a file "
            "(read on each\nuse), from DLOG_PASSWORD or from a prompt. Only you can read the "
            "profile.",
        .arguments = {profile_argument()},
        .options = {{.name = "user",
                     .value_name = "NAME",
                     .documentation = "Authenticate as this user."},
                    {.name = "password-file",
                     .value_name = "FILE",
                     .documentation = "Read the password from this file."},
                    {.name = "token-file",
                     .value_name = "FILE",
                     .documentation = "Authenticate with the token in this file (OAUTHBEARER)."},
                    {.name = "tls", .documentation = "Encrypt the connection."},
                    {.name = "ca",
                     .value_name = "FILE",
                     .documentation =
                         "Verify servers with these CA certificates instead of the system's."},
                    {.name = "certificate",
                     .value_name = "FILE",
                     .documentation = "The client certificate for mutual TLS."},
                    {.name = "key",
                     .value_name = "FILE",
                     .documentation = "The certificate's private key."},
                    setting_option(),
                    bootstrap_option()},
        .examples = {{"dlog profile add prod --bootstrap db1.example.org:9092 --tls --user ann",
                      "Prompt for Ann's password"},
                     {"dlog profile add ci --token-file token.jwt --ca ca.pem",
                      "Use a token over TLS"}},
    };
}

Command login_command() {
    return {
        .name = "login",
        .run = login,
        .summary = "Sign in through the cluster's identity provider",
        .description =
            "Prints a link to confirm in a browser on any device. The tokens are stored in a "
            "profile, by default\n`sso`, and later commands renew them. They replace that "
            "profile's password.",
        .arguments = {{.name = "URL", .documentation = "the address of a node's console"}},
        .options = {bootstrap_option(), timeout_option()},
        .examples = {{"dlog login https://a.example.org:9644 -b a.example.org:9093 --profile prod",
                      "Sign in, and save the profile `prod`"}},
    };
}

Command logout_command() {
    return {
        .name = "logout",
        .run = logout,
        .summary = "Remove and revoke the tokens of `dlog login`",
        .description = "A copy of the last access token stays valid until it expires.",
        .arguments = {},
        .options = {{.name = "profile",
                     .value_name = "NAME",
                     .documentation = "The profile. Default: DLOG_PROFILE, or else `sso`."}},
        .examples = {{"dlog logout --profile prod", "Sign out"}},
    };
}

}  // namespace

std::vector<Command> profile_commands() {
    return {
        login_command(),
        logout_command(),
        profile_add_command(),
        {.name = "profile list",
         .run = profile_list,
         .summary = "List connection profiles",
         .options = {json_option()},
         .examples = {{"dlog profile list", "Show each profile's address and user"}}},
        {.name = "profile remove",
         .run = profile_remove,
         .summary = "Remove a connection profile",
         .arguments = {profile_argument()},
         .examples = {{"dlog profile remove prod", "Also removes its saved password"}}},
    };
}

}  // namespace dlog::cli
