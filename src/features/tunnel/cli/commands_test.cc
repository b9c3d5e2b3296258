#include "tunnel/cli/commands.h"

#include "cli/testing_commands.h"

namespace dlog::tunnel {

TEST_CASE("the commands of the WireGuard tunnel are well defined") {
    cli::check_definitions(commands());
}

}  // namespace dlog::tunnel
