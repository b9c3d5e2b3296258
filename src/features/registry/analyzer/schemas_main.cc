// The program dlog-schemas. Only a node starts it.
#include "registry/analyzer/analyze.h"
#include "subprocess/child.h"

int main(int argc, char** argv) {
    dlog::subprocess::enter_sandbox(argc, argv);
    while (const auto query = dlog::subprocess::read_request()) {
        dlog::subprocess::write_response(dlog::analyzer::analyze(*query));
    }
    return 0;
}
