#include "proofs/cli/commands.h"

#include "cli/testing_commands.h"

namespace dlog::proofs {

TEST_CASE("the commands of verified topics are well defined") {
    cli::check_definitions(commands());
}

}  // namespace dlog::proofs
