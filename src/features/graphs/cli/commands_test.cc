#include "graphs/cli/commands.h"

#include "cli/testing_commands.h"

namespace dlog::graphs {

TEST_CASE("the commands of property graphs and RDF are well defined") {
    cli::check_definitions(commands());
}

}  // namespace dlog::graphs
