#include "tiers/cli/commands.h"

#include "cli/testing_commands.h"

namespace dlog::tiers {

TEST_CASE("the commands of tiered storage are well defined") {
    cli::check_definitions(commands());
}

}  // namespace dlog::tiers
