// Definitions of the `profile` commands, and of the authentication options of all client commands.
#include "cli/program/command_parts.h"

namespace dlog::cli {

namespace {

Option setting_option() {
    return {.name = "setting",
            .letter = 'X',
            .value_name = "NAME=VALUE",
            .documentation =
                "A connection setting, by its librdkafka name, such as security.protocol, "
                "sasl.username or ssl.ca.location.",
            .is_repeated = true};
}

Argument profile_argument() {
    return {.name = "PROFILE", .documentation = "the profile's name"};
}

Command profile_add_command() {
    return {
        .name = "profile add",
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

}  // namespace

std::vector<Option> security_options() {
    return {{.name = "profile",
             .value_name = "NAME",
             .documentation = "The connection profile (see `dlog profile add`). DLOG_PROFILE sets "
                              "it for all commands."},
            setting_option()};
}

std::vector<Command> profile_commands() {
    return {
        profile_add_command(),
        {.name = "profile list",
         .summary = "List connection profiles",
         .options = {json_option()},
         .examples = {{"dlog profile list", "Show each profile's address and user"}}},
        {.name = "profile remove",
         .summary = "Remove a connection profile",
         .arguments = {profile_argument()},
         .examples = {{"dlog profile remove prod", "Also removes its saved password"}}},
    };
}

}  // namespace dlog::cli
