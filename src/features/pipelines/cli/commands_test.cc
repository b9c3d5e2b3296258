#include "pipelines/cli/commands.h"

#include "cli/testing_commands.h"

namespace dlog::pipelines {

TEST_CASE("the commands of functions and triggers are well defined") {
    cli::check_definitions(commands());
}

}  // namespace dlog::pipelines
