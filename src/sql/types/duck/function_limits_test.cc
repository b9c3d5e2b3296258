// Statements with long-running functions stop when they are cancelled.
#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <string>
#include <thread>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

/// Runs a statement that would take minutes, and interrupts it repeatedly, since an interrupt that
/// arrives before the statement starts is lost.
std::string cancelled(std::string_view statement) {
    TestingSession session(std::make_shared<TestingLog>());
    std::atomic<bool> has_ended = false;
    std::jthread other([&] {
        while (!has_ended) {
            std::this_thread::sleep_for(std::chrono::milliseconds(20));
            session.session().interrupt();
        }
    });
    std::string answer = session(statement);
    has_ended = true;
    return answer.substr(0, answer.find(' '));
}

TEST_CASE("functions that take long can be cancelled") {
    const std::string document = "'<a>' || repeat('<b><c/></b>', 200000) || '</a>'";
    for (const std::string path :
         {"count(//*[count(//*) > 0])", "//b[//zzz]", "//b[string(/) = 1]", "//b[. = //b]"})
        CHECK_MESSAGE(cancelled("SELECT xpath(" + document + ", '" + path + "')") == "57014", path);
    CHECK(cancelled("SELECT len(list_filter(range(3000000), x -> len(list_filter(range(1000), "
                    "y -> y > x)) > 0))") == "57014");
}

}  // namespace
}  // namespace dlog::contract
