#include "mirror/cli/commands.h"

#include "cli/testing_commands.h"

namespace dlog::mirror {

TEST_CASE("the commands of mirroring and repartitioning are well defined") {
    cli::check_definitions(commands());
}

TEST_CASE("a renamed mirror command is still found by its earlier name") {
    const std::vector<cli::Command> all = commands().commands;
    CHECK(cli::find_command(all, "mirror takeover")->name == "mirror failover");
    CHECK(cli::find_command(all, "mirror return")->name == "mirror failback");
}

}  // namespace dlog::mirror
