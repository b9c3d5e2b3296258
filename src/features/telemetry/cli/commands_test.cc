#include "telemetry/cli/commands.h"

#include "cli/testing_commands.h"

namespace dlog::telemetry {

TEST_CASE("the commands of telemetry are well defined") {
    cli::check_definitions(commands());
}

}  // namespace dlog::telemetry
