// `profile`, and the options by which every command says as whom it speaks to a broker.
#include "cli/program/command_parts.h"

namespace dlog::cli {

namespace {

Option setting_option() {
    return {.name = "setting",
            .letter = 'X',
            .value_name = "NAME=VALUE",
            .documentation =
                "A setting of the connection by librdkafka's name, such as "
                "security.protocol, sasl.username or ssl.ca.location.",
            .is_repeated = true};
}

Argument profile_argument() {
    return {.name = "PROFILE", .documentation = "the profile's name"};
}

Command profile_add_command() {
    return {
        .name = "profile add",
        .summary = "Keep where a cluster is and how to sign in, under a name",
        .description =
            "Every command takes the profile by --profile NAME or DLOG_PROFILE. A password comes "
            "from a file, which is\nread anew each time, from DLOG_PASSWORD, or from the terminal. "
            "Only you can read the profile.",
        .arguments = {profile_argument()},
        .options =
            {{.name = "user", .value_name = "NAME", .documentation = "Sign in as this user."},
             {.name = "password-file",
              .value_name = "FILE",
              .documentation = "The file with the password."},
             {.name = "token-file",
              .value_name = "FILE",
              .documentation = "Sign in by the token in this file (OAUTHBEARER)."},
             {.name = "tls", .documentation = "Encrypt the connection."},
             {.name = "ca",
              .value_name = "FILE",
              .documentation = "Believe servers whose certificates these authorities have "
                               "signed, and not those that this machine trusts."},
             {.name = "certificate",
              .value_name = "FILE",
              .documentation = "Show this certificate to servers that ask for one."},
             {.name = "key", .value_name = "FILE", .documentation = "The certificate's key."},
             setting_option(),
             bootstrap_option()},
        .examples = {{"dlog profile add prod --bootstrap db1.example.org:9092 --tls --user ann",
                      "Asks for Ann's password"},
                     {"dlog profile add ci --token-file token.jwt --ca ca.pem",
                      "With a token, over TLS"}},
    };
}

}  // namespace

std::vector<Option> security_options() {
    return {
        {.name = "profile",
         .value_name = "NAME",
         .documentation = "Where and as whom, as `dlog profile add` keeps it. DLOG_PROFILE sets "
                          "it for all commands."},
        setting_option()};
}

std::vector<Command> profile_commands() {
    return {
        profile_add_command(),
        {.name = "profile list",
         .summary = "List the profiles",
         .options = {json_option()},
         .examples = {{"dlog profile list", "Where each leads, and as whom"}}},
        {.name = "profile remove",
         .summary = "Forget a profile",
         .arguments = {profile_argument()},
         .examples = {{"dlog profile remove prod", "With the password that it keeps"}}},
    };
}

}  // namespace dlog::cli
