#include "federation/cli/commands.h"

#include "cli/testing_commands.h"

namespace dlog::federation {

TEST_CASE("the commands of federated topics are well defined") {
    cli::check_definitions(commands());
}

}  // namespace dlog::federation
