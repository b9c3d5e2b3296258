#include "pipelines/deployments/state.h"

#include <doctest/doctest.h>

#include "pipelines/deployments/describe.h"

namespace dlog::deployments {

TEST_CASE("progress that does not parse is lost, and never means a fresh start") {
    const Progress progress{.input = "in",
                            .input_id = "ab",
                            .counts = {1, 2, 3, 4},
                            .offsets = {Offset{0}, Offset{17}},
                            .marked_id = "cd",
                            .marks = {{}, {LeaderEpoch{5}, Offset{16}, LeaderEpoch{4}}}};
    CHECK(progress.text() == "in ab 1 2 3 4 0,17 cd -1:0:-1,5:16:4");
    CHECK(Progress::parse(progress.text()) == progress);
    for (const char* const text : {"", "lost", "in ab 1 2 3 4 0,-1", "in ab 1 2 x 4 0"})
        CHECK(Progress::parse(text).is_lost);
}

TEST_CASE("a pipeline's log keeps its latest lines, and continues after the last key") {
    State state;
    for (std::uint32_t i = 0; i < kLogLinesMax + 5; ++i) {
        const std::string key = log_key(i);
        const std::string value = std::to_string(i);
        state.add({.key = as_bytes(key), .value = as_bytes(value)});
    }
    CHECK(state.log.size() == kLogLinesMax);
    CHECK(state.log.front().text == "5");
    CHECK(state.next_line_number == 5);
}

TEST_CASE("a webhook is described without its password and path") {
    const Deployment hook{.topic = "t.trigger",
                          .pipeline = {.webhook = "https://ann:s@cret@example.org:8443/a@b?c"}};
    CHECK(hook.target() == "https://example.org:8443");
}

}  // namespace dlog::deployments
