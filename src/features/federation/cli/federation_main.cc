// The program dlog-federation, which runs the commands of this feature for `dlog`.
#include <utility>

#include "cli/feature_program.h"
#include "federation/cli/handlers.h"

namespace dlog::federation {
cli::CommandSet commands();
}  // namespace dlog::federation

int main(int argc, char** argv) {
    using namespace dlog::cli;
    CommandSet set = dlog::federation::commands();
    // `dlog verify` belongs to another feature. This is the part of it that `dlog` forwards.
    set.commands.push_back(
        {.name = "verify",
         .arguments = {{.name = "RECEIPT"}, {.name = "FILE", .is_required = false}},
         .options = set.extensions.front().options});
    return feature_main(argc, argv, std::move(set.commands),
                        {{"federation init", federation_init},
                         {"federation run", federation_run},
                         {"federation local", federation_local},
                         {"federation submit", federation_submit},
                         {"federation key", federation_key},
                         {"federation status", federation_status},
                         {"federation prove", federation_prove},
                         {"federation sign", federation_sign},
                         {"verify", verify_federated}});
}
