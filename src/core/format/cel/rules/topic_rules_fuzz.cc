// The lines of the input are a schema, a rule, a CHECK, a key and a value.
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "cel/rules/topic_rules.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog;
    std::string_view input(reinterpret_cast<const char*>(data), size);
    std::array<std::string_view, 5> lines;
    for (std::string_view& line : lines) {
        line = input.substr(0, input.find('\n'));
        input.remove_prefix(std::min(line.size() + 1, input.size()));
    }
    const auto columns = schema::parse_columns(lines[0]);
    if (!columns) return 0;
    const rules::TopicRules rules(lines[1], *columns, true,
                                  {{.name = "c", .condition = std::string(lines[2])}});
    record::Record record;
    record.key = as_bytes(lines[3]);
    record.value = as_bytes(lines[4]);
    rules::BatchCheck batch{.steps_left = 20'000};
    const auto violation = rules.find_violation(record, batch);
    if (!rules.untranslated().empty() && !violation) std::abort();
    return 0;
}
