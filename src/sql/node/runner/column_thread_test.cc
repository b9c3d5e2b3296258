#include "runner/column_thread.h"

#include <doctest/doctest.h>

#include <semaphore>

#include "contract/testing_log.h"

namespace dlog::runner {
namespace {

TEST_CASE("the thread gives up a job without end when it is to stop") {
    struct Endless : contract::ColumnMaintainer {
        contract::Result<bool> keep(const Turn& turn) override {
            begun.release();
            while (turn.pause()) {
            }
            return std::unexpected(contract::Error{.message = "given up"});
        }
        contract::ColumnUsage usage() override { return {.failed_jobs = 1}; }
        std::binary_semaphore begun{0};
    } keeper;
    contract::TestingLog log;
    contract::ColumnUsage reported;
    std::string complaint;
    {
        const ColumnThread thread(
            keeper, 5, process_times(),
            {.find_source = [&] { return ColumnThread::Source{.log = log}; },
             .report = [&](const contract::ColumnUsage& usage) { reported = usage; },
             .complain = [&](const contract::Error& error) { complaint = error.message; }});
        keeper.begun.acquire();
    }
    CHECK(reported.failed_jobs == 1);
    CHECK(complaint == "given up");
}

}  // namespace
}  // namespace dlog::runner
