/// Fuzzes the compilers, and the codecs of real schemas. The input is a writer's schema, a reader's
/// schema and a payload, separated by form feeds. The first byte selects Avro (`a`) or Protobuf.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/assert.h"
#include "base/bytes.h"
#include "idl/compile.h"
#include "serde/testing_properties.h"

using namespace dlog;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) return 0;
    const auto type = data[0] == 'a' ? serde::SchemaType::kAvro : serde::SchemaType::kProtobuf;
    std::string_view input = as_text({data + 1, size - 1});
    const auto take_schema = [&] {
        const std::string_view text = input.substr(0, input.find('\f'));
        input.remove_prefix(std::min(text.size() + 1, input.size()));
        return idl::compile(type, text, {});
    };
    const auto writer = take_schema();
    const auto reader = take_schema();
    if (!writer) return 0;
    DLOG_ASSERT(idl::compile(type, writer->canonical, {}).has_value(), writer->canonical);
    DLOG_ASSERT(idl::find_incompatibilities(writer->compiled, writer->compiled).empty());
    if (!reader) return 0;
    (void)idl::find_incompatibilities(reader->compiled, writer->compiled);
    serde::check_properties(serde::Codec::load(writer->compiled).value(),
                            serde::Codec::load(reader->compiled).value(), input);
    return 0;
}
