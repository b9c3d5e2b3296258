// Fuzzes what the owner of a pipeline can write: its definition, progress and status. Whatever
// parses must read back the same from its own text.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "pipelines/deployments/state.h"
#include "schema/pipeline.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::deployments;
    const std::string_view text = dlog::as_text(dlog::ByteView(data, size));
    const auto pipeline = dlog::schema::parse_pipeline(text);
    if (pipeline && dlog::schema::parse_pipeline(pipeline_text(*pipeline)) != pipeline)
        std::abort();
    const Progress progress = Progress::parse(text);
    if (Progress::parse(progress.text()) != progress) std::abort();
    const auto status = Status::parse(text);
    if (status && Status::parse(status->text()) != status) std::abort();
    return 0;
}
