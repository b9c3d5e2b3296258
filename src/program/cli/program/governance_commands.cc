// Definitions of the commands `login`, `logout`, `encryption` and `compliance`.
#include "cli/program/command_parts.h"

namespace dlog::cli {

namespace {

Command login_command() {
    return {
        .name = "login",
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
        .summary = "Remove and revoke the tokens of `dlog login`",
        .description = "A copy of the last access token stays valid until it expires.",
        .arguments = {},
        .options = {{.name = "profile",
                     .value_name = "NAME",
                     .documentation = "The profile. Default: DLOG_PROFILE, or else `sso`."}},
        .examples = {{"dlog logout --profile prod", "Sign out"}},
    };
}

Argument key_location_argument() {
    return {.name = "LOCATION",
            .documentation = "a node's data directory, a backup destination, or the URL of a tier"};
}

Command encryption_status_command() {
    return {
        .name = "encryption status",
        .summary = "List the data keys of a data directory or an object store",
        .description = "Exits with 1 unless the location is encrypted and the master key opens it.",
        .arguments = {key_location_argument()},
        .options = {json_option()},
        .examples = {{"dlog encryption status /var/lib/dlog --encryption-key aws-kms:alias/dlog",
                      "Check that a node could restart with this key"}},
    };
}

Command encryption_rotate_command() {
    return {
        .name = "encryption rotate",
        .summary = "Add a data key, and wrap all data keys with the current master key",
        .description =
            "No data is rewritten, and nodes can keep running. The first master key must be in "
            "their\nencryption.key. If the command is interrupted, run it again.",
        .arguments = {key_location_argument()},
        .options = {json_option()},
        .examples = {{"dlog encryption rotate /var/lib/dlog --encryption-key aws-kms:alias/dlog",
                      "Rotate the keys of one node"},
                     {"dlog encryption rotate backups --encryption-key file:new.key,file:old.key",
                      "Move backups to another master key"}},
    };
}

Command compliance_report_command() {
    return {
        .name = "compliance report",
        .summary = "Check a cluster against the technical controls of regulations",
        .description =
            "Covers SOC 2, HIPAA, GDPR, SEC 17a-4 and 21 CFR Part 11, and exits with 1 if a check "
            "fails. It needs\na super user. The report is not a certification.",
        .arguments = {},
        .options = {{.name = "framework",
                     .value_name = "NAME",
                     .documentation = "Check only this framework. Repeatable.",
                     .choices = "soc2|hipaa|gdpr|sec17a4|part11",
                     .is_repeated = true},
                    {.name = "topic-prefix",
                     .value_name = "PREFIX",
                     .documentation = "Check only the topics whose names start with this."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog compliance report", "Check all frameworks"},
                     {"dlog compliance report --framework sec17a4 --topic-prefix trades",
                      "Check the regulated topics"}},
    };
}

}  // namespace

std::vector<Command> governance_commands() {
    return {login_command(), logout_command(), encryption_status_command(),
            encryption_rotate_command(), compliance_report_command()};
}

}  // namespace dlog::cli
