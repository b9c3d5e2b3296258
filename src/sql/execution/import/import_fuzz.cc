/// Fuzzes the readers, the inference and the conversion of imported files. No file may cause an
/// internal error, and REJECTS must not change the outcome for a good file. The first byte
/// selects the options.
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/result.h"
#include "contract/engine.h"
#include "contract/testing_log.h"

using namespace dlog::contract;

namespace {

constexpr std::array kOptions = {"",
                                 ", SAMPLE 1",
                                 ", PATH 'a.b'",
                                 ", DELIMITER ';', HEADER false, NULL 'x'",
                                 ", DATE_ORDER dmy",
                                 ", TYPES ('a', 'MAP(TEXT, INT[])')"};

Result<std::uint64_t> dry_run(Session& session, const std::string& options, std::string_view file) {
    DLOG_TRY_ASSIGN(const auto statement, session.prepare("COPY t FROM STDIN (FORMAT auto, CREATE "
                                                          "always, DRY_RUN" +
                                                          options + ")"));
    std::optional<std::string> piece(file);
    DLOG_TRY(statement->run({&piece, 1}));
    piece.reset();
    DLOG_TRY_ASSIGN(const auto rows, statement->run({&piece, 1}));
    return rows->affected();
}

Result<std::uint64_t> count_rows(const std::string& options, std::string_view file) {
    // DuckDB cannot shut down after the main thread's thread-local data is destroyed.
    static Engine* const engine = open_engine({.memory_bytes = 128 << 20}).value().release();
    const auto session = engine->connect(std::make_shared<TestingLog>(), "alice");
    DLOG_ASSERT(session->prepare("BEGIN").value()->run({}).has_value());
    auto rows = dry_run(*session, options, file);
    DLOG_ASSERT(rows || !rows.error().sqlstate.starts_with("XX"), rows.error().message);
    return rows;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size < 1) return 0;
    const std::string options = kOptions[data[0] % kOptions.size()];
    const std::string_view file = dlog::as_text({data + 1, size - 1});
    // DuckDB's Parquet reader is not ours to fix, and some files crash it
    // (docs/guides/cluster/security.md).
    if (file.starts_with("PAR1")) return 0;
    const auto lenient = count_rows(options + ", REJECTS", file);
    const auto strict = count_rows(options, file);
    DLOG_ASSERT(!strict || (lenient && *lenient == *strict));
    return 0;
}
