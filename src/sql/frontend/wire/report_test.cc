#include "wire/report.h"

#include <doctest/doctest.h>

#include <string>

#include "base/bytes.h"

namespace dlog::wire {
namespace {

TEST_CASE("drivers are told to prepare a statement anew in the way that they know") {
    const auto report = [](const std::string& message) {
        Output output;
        write_report(output, Severity::kError, {.sqlstate = "0A000", .message = message});
        return std::string(as_text(output.view()));
    };
    CHECK(report("cached plan must not change result type").contains("RRevalidateCachedQuery"));
    CHECK(!report("UPDATE is not possible").contains("Revalidate"));
}

}  // namespace
}  // namespace dlog::wire
