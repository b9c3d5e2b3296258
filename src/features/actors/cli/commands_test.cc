#include "actors/cli/commands.h"

#include "cli/testing_commands.h"

namespace dlog::actors {

TEST_CASE("the commands of actors are well defined") {
    cli::check_definitions(commands());
}

}  // namespace dlog::actors
