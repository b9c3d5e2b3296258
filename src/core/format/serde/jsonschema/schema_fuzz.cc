/// Fuzzes the compiler and the loader, and checks compatibility against validation.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/assert.h"
#include "base/split.h"
#include "serde/jsonschema/schema.h"

/// The input has three lines: a reader's schema, a writer's schema and an instance.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using dlog::jsonschema::Schema;
    const auto lines = dlog::split_at({reinterpret_cast<const char*>(data), size}, '\n');
    if (lines.size() < 3) return 0;
    if (const auto program = Schema::load(lines[0])) (void)program->find_error(lines[2]);
    const auto read = dlog::jsonschema::compile(lines[0], {});
    const auto written = dlog::jsonschema::compile(lines[1], {});
    if (!read || !written) return 0;
    const Schema reader = Schema::load(read->program).value();
    const Schema writer = Schema::load(written->program).value();
    (void)reader.columns();
    if (!reader.find_incompatibilities(writer).empty() || writer.find_error(lines[2])) return 0;
    const auto error = reader.find_error(lines[2]);
    DLOG_ASSERT(!error || error->contains("too many steps"));
    return 0;
}
