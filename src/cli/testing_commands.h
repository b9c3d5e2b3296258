/// The checks that the definitions of all commands must pass.
#pragma once

#include <doctest/doctest.h>

#include <set>
#include <string>

#include "cli/command.h"

namespace dlog::cli {

inline void check_option_definitions(const Command& command) {
    std::set<std::string> names;
    std::set<char> letters;
    for (const Option& option : command.options) {
        CAPTURE(option.name);
        CHECK(!option.documentation.empty());
        CHECK(names.insert(option.name).second);
        CHECK((option.letter == 0 || letters.insert(option.letter).second));
    }
}

/// `is_assembled` says that the commands have their implied options already.
inline void check_definitions(const CommandSet& set, bool is_assembled = false) {
    for (Command command : set.commands) {
        CAPTURE(command.name);
        const int ways_to_run =
            (command.run != nullptr) + (command.run_unparsed != nullptr) + !command.program.empty();
        CHECK(ways_to_run == 1);
        CHECK(!command.summary.empty());
        CHECK(!command.examples.empty());
        if (!is_assembled) add_implied_options(command);
        command.options.insert(command.options.end(), common_options().begin(),
                               common_options().end());
        check_option_definitions(command);
    }
}

}  // namespace dlog::cli
