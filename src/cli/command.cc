#include "cli/command.h"

#include <algorithm>

#include "cli/options.h"

namespace dlog::cli {

namespace {

Option encryption_key_option() {
    return {.name = "encryption-key",
            .value_name = "URI",
            .documentation =
                "The master key of encrypted files, such as file:master.key. "
                "Repeatable; the first one encrypts. Default: DLOG_ENCRYPTION_KEY.",
            .is_repeated = true};
}

Option profile_option() {
    return {.name = "profile",
            .value_name = "NAME",
            .documentation =
                "The connection profile (see `dlog profile add`). DLOG_PROFILE sets "
                "it for all commands."};
}

}  // namespace

const Command* find_command(std::span<const Command> commands, std::string_view name) {
    for (const Command& command : commands) {
        if (command.name == name || (command.former_name == name && !name.empty())) return &command;
    }
    return nullptr;
}

const std::vector<Option>& common_options() {
    static const std::vector<Option> table = {
        {.name = "help", .letter = 'h', .documentation = "Show this help."},
        {.name = "version", .documentation = "Show the version."}};
    return table;
}

void add_implied_options(Command& command) {
    const auto has = [&](std::string_view name) {
        return std::ranges::count(command.options, name, &Option::name) > 0;
    };
    if (command.takes_encryption_key) command.options.push_back(encryption_key_option());
    // `profile add` has both options already, because it saves them instead of connecting.
    if (has("bootstrap") && !has("setting"))
        command.options.insert(command.options.end(), {profile_option(), setting_option()});
}

}  // namespace dlog::cli
