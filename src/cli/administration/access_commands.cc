// Definitions of the authentication and access control commands.
#include <utility>

#include "cli/administration/commands.h"
#include "cli/administration/handlers.h"
#include "cli/administration/user.h"
#include "cli/options.h"

namespace dlog::cli {

namespace {

Command user_add_command() {
    return {
        .name = "user add",
        .run = user_add,
        .summary = "Create a user, or change a user's password",
        .description =
            "The user authenticates with SCRAM-SHA-256 or SCRAM-SHA-512. The cluster stores a "
            "verifier and never\nreceives the password. Without --password-file, the command "
            "prompts for it.",
        .arguments = {{.name = "USER", .documentation = "the user's name"}},
        .options =
            {{.name = "password-file",
              .value_name = "FILE",
              .documentation =
                  "Read the password from the first line of this file; - is standard input."},
             json_option(),
             bootstrap_option(),
             timeout_option()},
        .examples = {{"dlog user add ann", "Prompt for Ann's new password"},
                     {"dlog user add loader --password-file loader.password",
                      "Read the password from a file"}},
    };
}

Command user_delete_command() {
    return {
        .name = "user delete",
        .run = user_delete,
        .summary = "Delete users",
        .description =
            "Deleted users can no longer authenticate with a password. Their ACLs are kept.",
        .arguments = {{.name = "USER", .documentation = "the user's name", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog user delete ann", "Delete a user without confirmation"}},
    };
}

Command user_list_command() {
    return {
        .name = "user list",
        .run = user_list,
        .summary = "List users that have a password",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog user list", "Show each user's SASL mechanisms"}},
    };
}

constexpr const char* kNameHelp = " A trailing * matches a prefix; * alone matches all names.";

std::vector<Option> resource_options() {
    return {
        {.name = "topic",
         .letter = 't',
         .value_name = "NAME",
         .documentation = "A topic. All resource options are repeatable." + std::string(kNameHelp),
         .is_repeated = true},
        {.name = "group",
         .letter = 'g',
         .value_name = "ID",
         .documentation = "A consumer group.",
         .is_repeated = true},
        {.name = "transactional-id",
         .value_name = "ID",
         .documentation = "A transactional id.",
         .is_repeated = true},
        {.name = "cluster", .documentation = "The cluster: nodes, settings, ACLs and users."},
        {.name = "delegation-token",
         .value_name = "ID",
         .documentation = "A delegation token.",
         .is_repeated = true},
        {.name = "token-owner",
         .value_name = "USER",
         .documentation = "The delegation tokens of this user.",
         .is_repeated = true}};
}

std::vector<Option> action_options() {
    std::vector<Option> options = resource_options();
    options.insert(
        options.begin(),
        {{.name = "produce", .documentation = "Write to the topics and transactional ids."},
         {.name = "consume", .documentation = "Read the topics as a member of the groups."},
         {.name = "operation",
          .letter = 'o',
          .value_name = "OPERATION",
          .documentation = "A Kafka operation: read, write, create, delete, alter, describe, "
                           "describe-configs, alter-configs, cluster-action, idempotent-write, "
                           "create-tokens, describe-tokens, or all. Repeatable.",
          .is_repeated = true}});
    return options;
}

std::vector<Option> rule_options() {
    std::vector<Option> options = action_options();
    options.insert(
        options.begin(),
        {{.name = "allow",
          .value_name = "NAME",
          .documentation =
              "The principal to allow: a user, Role:NAME, or * for all users. Repeatable.",
          .is_repeated = true},
         {.name = "deny",
          .value_name = "NAME",
          .documentation = "The principal to deny. Deny overrides allow.",
          .is_repeated = true}});
    options.push_back({.name = "if",
                       .value_name = "EXPRESSION",
                       .documentation = "A condition in CEL over user.name, user.groups, "
                                        "user.address, user.claims.NAME and resource.name. An "
                                        "evaluation error denies.",
                       .is_repeated = true});
    options.push_back({.name = "host",
                       .value_name = "ADDRESS",
                       .documentation = "Apply only to clients at this IP address.",
                       .is_repeated = true});
    options.insert(options.end(), {json_option(), bootstrap_option(), timeout_option()});
    return options;
}

Command acl_add_command() {
    return {
        .name = "acl add",
        .run = acl_add,
        .summary = "Add ACLs for users and roles",
        .description =
            "ACLs work as in Kafka: deny overrides allow, and read, write, delete and alter imply "
            "describe. Once\nthe first ACL exists, every operation that no ACL allows is denied.",
        .options = rule_options(),
        .examples = {{"dlog acl add --allow ann --produce --topic orders",
                      "Allow Ann to write to one topic"},
                     {"dlog acl add --allow billing --consume --topic 'orders*' --group billing",
                      "Allow a service to read all topics with a prefix"},
                     {"dlog acl add --allow '*' --consume --topic payments --if "
                      "'user.claims.team == \"pay\"'",
                      "Allow the users whose token has this claim to read a topic"},
                     {"dlog acl add --deny '*' --operation delete --topic audit",
                      "Prevent deletion of a topic"}},
    };
}

Command acl_delete_command() {
    return {
        .name = "acl delete",
        .run = acl_delete,
        .summary = "Delete ACLs",
        .description =
            "Takes the options of `dlog acl add` and deletes the ACLs that they describe. An "
            "omitted option\nmatches any value.",
        .options = rule_options(),
        .examples = {{"dlog acl delete --allow ann --produce --topic orders", "Delete one ACL"},
                     {"dlog acl delete --allow ann", "Delete all of Ann's allow ACLs"}},
    };
}

Command acl_list_command() {
    std::vector<Option> options = resource_options();
    options.insert(options.begin(),
                   {.name = "user",
                    .letter = 'u',
                    .value_name = "NAME",
                    .documentation = "List only the ACLs of this user or Role:NAME."});
    options.insert(options.end(), {json_option(), bootstrap_option(), timeout_option()});
    return {
        .name = "acl list",
        .run = acl_list,
        .summary = "List ACLs",
        .options = std::move(options),
        .examples = {{"dlog acl list", "List all ACLs"},
                     {"dlog acl list --topic orders", "List the ACLs that apply to a topic"}},
    };
}

Command acl_test_command() {
    std::vector<Option> options = action_options();
    options.insert(options.begin(),
                   {.name = "user",
                    .letter = 'u',
                    .value_name = "NAME",
                    .documentation = "The user to test; ANONYMOUS for unauthenticated clients. "
                                     "Default: the current user."});
    options.insert(
        options.end(),
        {{.name = "member-of",
          .value_name = "GROUP",
          .documentation = "A group from the user's token or directory service. Repeatable.",
          .is_repeated = true},
         {.name = "claim",
          .value_name = "NAME=VALUE",
          .documentation = "A claim of the user's token: JSON, or else a string. Repeatable.",
          .is_repeated = true},
         {.name = "host",
          .value_name = "ADDRESS",
          .documentation = "The client's IP address. Default: your address."},
         json_option(),
         bootstrap_option(),
         timeout_option()});
    return {
        .name = "acl test",
        .run = acl_test,
        .summary = "Test a user's access and show the deciding ACL",
        .description =
            "Exits with 1 if an operation is denied. Super users and the owner of a node's data "
            "directory bypass\nall ACLs.",
        .options = std::move(options),
        .examples = {{"dlog acl test --user ann --topic orders --produce", "Test write access"},
                     {"dlog acl test --user ann --topic orders --group billing --consume",
                      "Test read access as a group member"}},
    };
}

Command role_create_command() {
    return {
        .name = "role create",
        .run = role_create,
        .summary = "Create roles",
        .description = "ACLs for Role:NAME apply to all members of the role.",
        .arguments = {{.name = "ROLE", .documentation = "the role's name", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog role create analyst", "Create an empty role"},
                     {"dlog acl add --allow Role:analyst --consume --topic 'sales*' --group '*'",
                      "Grant privileges to the role"}},
    };
}

Command role_delete_command() {
    return {
        .name = "role delete",
        .run = role_delete,
        .summary = "Delete roles and their ACLs",
        .arguments = {{.name = "ROLE", .documentation = "the role's name", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog role delete analyst", "Delete a role without confirmation"}},
    };
}

Command role_list_command() {
    return {
        .name = "role list",
        .run = role_list,
        .summary = "List roles and their members",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog role list", "List all roles"}},
    };
}

Command role_members_command(const char* name, Handler handler, const char* summary,
                             std::vector<Example> examples) {
    return {
        .name = name,
        .run = handler,
        .summary = summary,
        .arguments = {{.name = "ROLE", .documentation = "the role's name"},
                      {.name = "MEMBER",
                       .documentation =
                           "a user, or Group:NAME for a group from a token or directory service",
                       .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = std::move(examples),
    };
}

Command whoami_command() {
    return {
        .name = "whoami",
        .run = whoami,
        .summary = "Show the authenticated user",
        .description =
            "Shows your principal, authentication method and roles, and the connection's "
            "encryption.",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog whoami", "Show the current user"},
                     {"dlog whoami --profile prod", "Use a connection profile"}},
    };
}

Command token_create_command() {
    return {
        .name = "token create",
        .run = token_create,
        .summary = "Create a delegation token",
        .description =
            "A token lets a program act for a user for a limited time. It is a SCRAM user name and "
            "password for\nclients that set tokenauth=true (KIP-48). You must be authenticated, "
            "and not with a token.",
        .options = {{.name = "owner",
                     .value_name = "USER",
                     .documentation = "The token's owner. Default: you. Other owners require the "
                                      "create-tokens privilege (--token-owner)."},
                    {.name = "renewer",
                     .value_name = "USER",
                     .documentation =
                         "A user who may renew the token, besides its owner. Repeatable.",
                     .is_repeated = true},
                    {.name = "hours",
                     .value_name = "N",
                     .documentation =
                         "The token's maximum lifetime. Default: the cluster's limit."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog token create --profile prod --hours 8", "Create an 8-hour token"},
                     {"dlog token create --profile prod --owner ann --renewer scheduler",
                      "Let a scheduler renew Ann's token"}},
    };
}

Command token_list_command() {
    return {
        .name = "token list",
        .run = token_list,
        .summary = "List delegation tokens",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog token list --profile prod",
                      "List tokens that you own or may describe"}},
    };
}

Command token_change_command(const char* name, Handler handler, const char* summary,
                             Example example) {
    return {
        .name = name,
        .run = handler,
        .summary = summary,
        .arguments = {{.name = "ID", .documentation = "the token's id", .is_repeated = true}},
        .options = {bootstrap_option(), timeout_option()},
        .examples = {std::move(example)},
    };
}

std::vector<Option> caveat_options(std::vector<Option> others = {}) {
    const auto list = [](const char* name, const char* value_name, const std::string& text) {
        return Option{.name = name,
                      .value_name = value_name,
                      .documentation = text + " Repeatable.",
                      .is_repeated = true};
    };
    std::vector<Option> options = {
        list("topic", "NAME", "Permit only these topics. A final * matches any suffix."),
        list("group", "NAME", "With --topic: also permit these consumer groups."),
        list("key", "KEY",
             "Permit only writes of records with these keys, and no reads. A final * matches any "
             "suffix."),
        list("operation", "NAME", "Permit only read, write or describe."),
        {.name = "actor",
         .value_name = "TYPE/KEY",
         .documentation = "Permit only messages to this actor."},
        {.name = "replies",
         .value_name = "TOPIC",
         .documentation = "With --actor: also permit requests, and reads of this reply topic."},
        {.name = "expires",
         .value_name = "TIME",
         .documentation = "Expire after a duration such as 15m, or at an RFC 3339 time."}};
    options.insert(options.end(), others.begin(), others.end());
    return options;
}

Argument capability_argument() {
    return {.name = "FILE",
            .documentation = "the file with the capability; default: standard input",
            .is_required = false};
}

Command capability_issue_command() {
    return {
        .name = "capability issue",
        .run = capability_issue,
        .summary = "Issue a token with a part of your privileges",
        .description =
            "Prints a macaroon, which Kafka clients present by OAUTHBEARER. It depends on a new "
            "delegation token,\nwhich `dlog token` lists, renews and revokes.",
        .options =
            caveat_options({{.name = "owner",
                             .value_name = "USER",
                             .documentation = "The user whose privileges apply. Default: you. "
                                              "Other owners require the create-tokens privilege."},
                            bootstrap_option(),
                            timeout_option()}),
        .examples = {{"dlog capability issue --topic orders --operation write",
                      "Permit writes to one topic"},
                     {"dlog capability issue --actor accounts/ann --expires 1h",
                      "Permit messages to one actor"}},
    };
}

Command capability_narrow_command() {
    return {
        .name = "capability narrow",
        .run = capability_narrow,
        .summary = "Add caveats to a capability, offline",
        .description =
            "Prints a capability that permits only what both the old one and the options permit.",
        .arguments = {capability_argument()},
        .options = caveat_options(),
        .examples = {{"dlog capability narrow fleet.token --key truck-7 --expires 15m",
                      "Limit it to one key"}},
    };
}

Command capability_inspect_command() {
    return {
        .name = "capability inspect",
        .run = capability_inspect,
        .summary = "Show a capability's caveats, offline",
        .description =
            "Only a node can verify the signature. To revoke it, pass the token id to "
            "`dlog token expire`.",
        .arguments = {capability_argument()},
        .options = {json_option()},
        .examples = {{"dlog capability inspect fleet.token", "Show the token id and the caveats"}},
    };
}

Command compliance_report_command() {
    return {
        .name = "compliance report",
        .run = compliance_report,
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

std::vector<Command> access_commands() {
    return {
        whoami_command(),
        user_add_command(),
        user_delete_command(),
        user_list_command(),
        acl_add_command(),
        acl_delete_command(),
        acl_list_command(),
        acl_test_command(),
        role_create_command(),
        role_delete_command(),
        role_list_command(),
        role_members_command("role grant", role_grant, "Grant a role to users and groups",
                             {{"dlog role grant analyst ann Group:bi", "Add a user and a group"}}),
        role_members_command("role revoke", role_revoke, "Revoke a role from users and groups",
                             {{"dlog role revoke analyst ann", "Applies from Ann's next request"}}),
        token_create_command(),
        token_list_command(),
        token_change_command(
            "token renew", token_renew, "Renew delegation tokens",
            {"dlog token renew ID --profile prod", "Renew a token, usually for a day"}),
        token_change_command("token expire", token_expire, "Expire delegation tokens immediately",
                             {"dlog token expire ID --profile prod",
                              "Also revokes its capabilities. SCRAM sessions stay open"}),
        capability_issue_command(),
        capability_narrow_command(),
        capability_inspect_command(),
        compliance_report_command()};
}

}  // namespace dlog::cli
