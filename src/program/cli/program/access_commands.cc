// Commands on who may come in and do what.
#include <utility>

#include "cli/program/command_parts.h"

namespace dlog::cli {

namespace {

Command user_add_command() {
    return {
        .name = "user add",
        .summary = "Let a user sign in with a password, or change the password",
        .description =
            "The user signs in by SCRAM-SHA-256 or SCRAM-SHA-512. The cluster keeps what proves "
            "the password,\nand neither keeps nor gets the password itself. Without "
            "--password-file it is typed at the terminal.",
        .arguments = {{.name = "USER", .documentation = "the user's name"}},
        .options = {{.name = "password-file",
                     .value_name = "FILE",
                     .documentation = "The file whose first line is the password; - is standard "
                                      "input."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog user add ann", "Asks for Ann's new password"},
                     {"dlog user add loader --password-file loader.password",
                      "For a program, without a terminal"}},
    };
}

Command user_delete_command() {
    return {
        .name = "user delete",
        .summary = "Delete users",
        .description = "Without a password they cannot sign in. The rules that name them stay.",
        .arguments = {{.name = "USER", .documentation = "the user's name", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog user delete ann", "At once, without asking"}},
    };
}

Command user_list_command() {
    return {
        .name = "user list",
        .summary = "List the users that have a password",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog user list", "Each with the ways to sign in"}},
    };
}

constexpr const char* kNameHelp =
    " A name that ends in * stands for all that begin so, * alone for every one.";

std::vector<Option> resource_options() {
    return {{.name = "topic",
             .letter = 't',
             .value_name = "NAME",
             .documentation = "This topic; may be given several times, like all of these." +
                              std::string(kNameHelp),
             .is_repeated = true},
            {.name = "group",
             .letter = 'g',
             .value_name = "ID",
             .documentation = "This consumer group.",
             .is_repeated = true},
            {.name = "transactional-id",
             .value_name = "ID",
             .documentation = "This transactional id.",
             .is_repeated = true},
            {.name = "cluster", .documentation = "The cluster: its nodes, settings, rules, users."},
            {.name = "delegation-token",
             .value_name = "ID",
             .documentation = "This delegation token.",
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
         {.name = "consume", .documentation = "Read the topics, as a member of the groups."},
         {.name = "operation",
          .letter = 'o',
          .value_name = "OPERATION",
          .documentation = "Any of Kafka's operations: read, write, create, delete, alter, "
                           "describe, describe-configs, alter-configs, cluster-action, "
                           "idempotent-write, create-tokens, describe-tokens, or all. May be given "
                           "several times.",
          .is_repeated = true}});
    return options;
}

std::vector<Option> rule_options() {
    std::vector<Option> options = action_options();
    options.insert(options.begin(),
                   {{.name = "allow",
                     .value_name = "NAME",
                     .documentation = "Whom it is allowed: a user, Role:NAME for a role, or * for "
                                      "everybody. May be given several times.",
                     .is_repeated = true},
                    {.name = "deny",
                     .value_name = "NAME",
                     .documentation = "Whom it is denied, whatever else allows it.",
                     .is_repeated = true}});
    options.push_back({.name = "host",
                       .value_name = "ADDRESS",
                       .documentation = "Only for clients that call from this address.",
                       .is_repeated = true});
    options.insert(options.end(), {json_option(), bootstrap_option(), timeout_option()});
    return options;
}

Command acl_add_command() {
    return {
        .name = "acl add",
        .summary = "Allow or deny something to users and roles",
        .description =
            "The rules are Kafka's ACLs. One that denies beats all that allow. Whoever may read, "
            "write, delete or\nalter something may also describe it. From the first rule on, what "
            "no rule allows is refused.",
        .options = rule_options(),
        .examples = {{"dlog acl add --allow ann --produce --topic orders",
                      "Ann writes to one topic"},
                     {"dlog acl add --allow billing --consume --topic 'orders*' --group billing",
                      "A service reads all topics that begin so, in its group"},
                     {"dlog acl add --deny '*' --operation delete --topic audit",
                      "Nobody deletes this topic"}},
    };
}

Command acl_delete_command() {
    return {
        .name = "acl delete",
        .summary = "Delete rules",
        .description =
            "It takes the words of `dlog acl add`, and deletes the rules that these would add. "
            "Where something is\nleft out, all rules go that have the rest.",
        .options = rule_options(),
        .examples = {{"dlog acl delete --allow ann --produce --topic orders", "One rule"},
                     {"dlog acl delete --allow ann", "All that allow something to Ann"}},
    };
}

Command acl_list_command() {
    std::vector<Option> options = resource_options();
    options.insert(options.begin(), {.name = "user",
                                     .letter = 'u',
                                     .value_name = "NAME",
                                     .documentation = "Only the rules for this user, or for "
                                                      "Role:NAME."});
    options.insert(options.end(), {json_option(), bootstrap_option(), timeout_option()});
    return {
        .name = "acl list",
        .summary = "List rules",
        .options = std::move(options),
        .examples = {{"dlog acl list", "One rule a line"},
                     {"dlog acl list --topic orders", "All that say something about this topic"}},
    };
}

Command acl_test_command() {
    std::vector<Option> options = action_options();
    options.insert(options.begin(),
                   {.name = "user",
                    .letter = 'u',
                    .value_name = "NAME",
                    .documentation = "Who asks. Default: you, as `dlog whoami` says. ANONYMOUS is "
                                     "whoever does not sign in."});
    options.insert(options.end(),
                   {{.name = "member-of",
                     .value_name = "GROUP",
                     .documentation = "A group that the user's token or directory names; may be "
                                      "given several times.",
                     .is_repeated = true},
                    {.name = "host",
                     .value_name = "ADDRESS",
                     .documentation = "The address that the user calls from. Default: yours."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()});
    return {
        .name = "acl test",
        .summary = "Say what the rules allow a user, and which rule decides",
        .description =
            "Ends with 1 when something is refused. Super users and the owner of a node may do "
            "everything, whatever\nthe rules say.",
        .options = std::move(options),
        .examples = {{"dlog acl test --user ann --topic orders --produce", "May Ann write to it?"},
                     {"dlog acl test --user ann --topic orders --group billing --consume",
                      "May she read it in this group?"}},
    };
}

Command role_create_command() {
    return {
        .name = "role create",
        .summary = "Create roles",
        .description = "Rules for Role:NAME hold for all members of the role.",
        .arguments = {{.name = "ROLE", .documentation = "the role's name", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog role create analyst", "A role without members and rules"},
                     {"dlog acl add --allow Role:analyst --consume --topic 'sales*' --group '*'",
                      "What its members may do"}},
    };
}

Command role_delete_command() {
    return {
        .name = "role delete",
        .summary = "Delete roles and their rules",
        .arguments = {{.name = "ROLE", .documentation = "the role's name", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog role delete analyst", "At once, without asking"}},
    };
}

Command role_list_command() {
    return {
        .name = "role list",
        .summary = "List roles and their members",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog role list", "One role a line"}},
    };
}

Command role_members_command(const char* name, const char* summary, std::vector<Example> examples) {
    return {
        .name = name,
        .summary = summary,
        .arguments = {{.name = "ROLE", .documentation = "the role's name"},
                      {.name = "MEMBER",
                       .documentation = "a user, or Group:NAME for all whose token or directory "
                                        "names this group",
                       .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = std::move(examples),
    };
}

Command whoami_command() {
    return {
        .name = "whoami",
        .summary = "Say whom the node takes you for",
        .description = "The name that rules know you by, what proved it, and your roles.",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog whoami", "As whom do I write?"},
                     {"dlog whoami --profile prod", "And there?"}},
    };
}

Command token_create_command() {
    return {
        .name = "token create",
        .summary = "Make a delegation token, by which a program acts for a user for a while",
        .description =
            "It is a user name and a password for SCRAM, for clients that know delegation tokens "
            "(KIP-48: they say\ntokenauth=true). You need to have signed in, and not by a token.",
        .options = {{.name = "owner",
                     .value_name = "USER",
                     .documentation =
                         "Whom the program acts for. Default: you. For others it takes "
                         "the right create-tokens (--token-owner)."},
                    {.name = "renewer",
                     .value_name = "USER",
                     .documentation = "Who may renew the token, besides its owner; may be given "
                                      "several times.",
                     .is_repeated = true},
                    {.name = "hours",
                     .value_name = "N",
                     .documentation = "How long the token can be good at most. Default: as long as "
                                      "the cluster allows."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog token create --profile prod --hours 8", "For a job of this day"},
                     {"dlog token create --profile prod --owner ann --renewer scheduler",
                      "A scheduler keeps it good"}},
    };
}

Command token_list_command() {
    return {
        .name = "token list",
        .summary = "List delegation tokens: yours, and those that you may see",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog token list --profile prod", "Without their passwords"}},
    };
}

Command token_change_command(const char* name, const char* summary, Example example) {
    return {
        .name = name,
        .summary = summary,
        .arguments = {{.name = "ID", .documentation = "the token's id", .is_repeated = true}},
        .options = {bootstrap_option(), timeout_option()},
        .examples = {std::move(example)},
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
        role_members_command("role grant", "Give a role to users and groups",
                             {{"dlog role grant analyst ann Group:bi", "Ann, and a group"}}),
        role_members_command("role revoke", "Take a role from users and groups",
                             {{"dlog role revoke analyst ann", "At her next request"}}),
        token_create_command(),
        token_list_command(),
        token_change_command("token renew", "Put off the time at which delegation tokens expire",
                             {"dlog token renew ID --profile prod", "By a day, as a rule"}),
        token_change_command("token expire", "End delegation tokens at once",
                             {"dlog token expire ID --profile prod",
                              "Who came in by it stays until the token would have expired"})};
}

}  // namespace dlog::cli
