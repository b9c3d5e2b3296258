#include "tablefiles/cli/commands.h"

#include "cli/testing_commands.h"

namespace dlog::tablefiles {

TEST_CASE("the commands of table files are well defined") {
    cli::check_definitions(commands());
}

}  // namespace dlog::tablefiles
