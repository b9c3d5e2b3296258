#include "backup/cli/commands.h"

#include "cli/testing_commands.h"

namespace dlog::backup {

TEST_CASE("the commands of backups are well defined") {
    cli::check_definitions(commands());
}

}  // namespace dlog::backup
