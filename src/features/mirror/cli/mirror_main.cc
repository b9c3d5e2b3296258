// The program dlog-mirror, which runs the commands of this feature for `dlog`.
#include "cli/feature_program.h"
#include "mirror/cli/automatic.h"
#include "mirror/cli/handlers.h"

namespace dlog::mirror {
cli::CommandSet commands();
}  // namespace dlog::mirror

int main(int argc, char** argv) {
    using namespace dlog::cli;
    return feature_main(argc, argv, dlog::mirror::commands().commands,
                        {{"mirror", mirror_follow},
                         {"mirror status", mirror_status},
                         {"mirror failover", mirror_failover},
                         {"mirror failback", mirror_failback},
                         {"mirror arm", mirror_arm},
                         {"mirror disarm", mirror_disarm},
                         {"mirror guard", mirror_guard},
                         {"topic repartition", topic_repartition}});
}
