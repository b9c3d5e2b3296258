/// Fuzzes the node's decoder of responses, which also parses the records that modules write.
#include <cstddef>
#include <cstdint>

#include "base/assert.h"
#include "wasm/transform/messages.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog;
    auto output = transform::decode_output(Buffer::copy_of({data, size}), 3, 2);
    if (!output) return 0;
    for (transform::OutputRecord& each : output->records) {
        DLOG_ASSERT(each.output < 2, each.output);
        record::RecordHeaders& headers = each.record.headers;
        while (headers.count() > 0) (void)headers.next();
        DLOG_ASSERT(headers.bytes().empty());
    }
    return 0;
}
