/// Fuzzes conditions. A result may depend only on the reported inputs, and a caller that loses its
/// attributes must get the same result or an error.
#include <cstddef>
#include <cstdint>
#include <string>

#include "access/condition.h"
#include "base/assert.h"
#include "base/bytes.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::access;
    static const Caller full{.principal = {.name = "a"},
                             .groups = {"a"},
                             .host = "10.0.0.1",
                             .claims = {R"("a":"a")", R"("b":{"a":[1]})"}};
    static const Caller stripped{.principal = full.principal,
                                 .groups = {std::string(kUnknownGroups)}};
    const Condition condition(dlog::as_text({data, size}));
    const auto result = condition.test(full, "a");
    DLOG_ASSERT(result == condition.test(condition.inputs(full), "a"));
    const auto without = condition.test(stripped, "a");
    DLOG_ASSERT(!without || !result || without == result);
    return 0;
}
