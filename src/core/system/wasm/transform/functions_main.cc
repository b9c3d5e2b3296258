/// The dlog-functions program, which runs one WebAssembly function for a node.
#include "base/heap.h"
#include "subprocess/child.h"
#include "wasm/library.h"
#include "wasm/transform/host.h"

int main(int count, char** arguments) {
    using namespace dlog;
    keep_freed_memory();
    wasm::load_library();
    subprocess::enter_sandbox(count, arguments);
    transform::serve({subprocess::read_request, subprocess::write_response});
}
