#include "registry/cli/commands.h"

#include "cli/testing_commands.h"

namespace dlog::registry {

TEST_CASE("the commands of the schema registry are well defined") {
    cli::check_definitions(commands());
}

}  // namespace dlog::registry
