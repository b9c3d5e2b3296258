/// Query results as Parquet and Arrow. tests/sql/files/result_files_test.py tests them with real
/// readers of these formats.
#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

std::shared_ptr<TestingLog> log_with_null() {
    auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t", .fields = {{"n", "BIGINT"}, {"s", "VARCHAR"}}});
    log->append("t", 0, R"({"n":1,"s":"one"})");
    log->append("t", 0, R"({"n":2})");
    return log;
}

struct File {
    std::string bytes;
    std::size_t longest = 0;  ///< the size of the largest piece
    std::uint64_t rows = 0;
    std::string sqlstate;
};

File file_of(TestingSession& sql, std::string_view text, FileFormat format) {
    File file;
    const auto fail = [&](const Error& error) {
        file.sqlstate = error.sqlstate;
        return file;
    };
    const auto statement = sql.session().prepare(text);
    if (!statement) return fail(statement.error());
    const auto rows = (*statement)->run_as_file(format, {});
    if (!rows) return fail(rows.error());
    while (true) {
        const auto chunk = (*rows)->next();
        if (!chunk) return fail(chunk.error());
        if (*chunk == nullptr) break;
        REQUIRE((*chunk)->row_count == 1);
        const auto piece = (*chunk)->columns[0].at<std::string_view>(0);
        file.longest = std::max(file.longest, piece.size());
        file.bytes += piece;
    }
    file.rows = (*rows)->affected();
    return file;
}

TEST_CASE("an answer is a whole file of Parquet") {
    TestingSession sql(log_with_null());
    for (const auto* const text : {"SELECT * FROM t", "SELECT * FROM t WHERE n > 5",
                                   "SELECT range, 'x' || range FROM range(400000)"}) {
        const File file = file_of(sql, text, FileFormat::kParquet);
        CHECK(file.sqlstate == "");
        CHECK(file.bytes.starts_with("PAR1"));
        CHECK(file.bytes.ends_with("PAR1"));
        CHECK(file.longest <= 64 << 10);
    }
    CHECK(file_of(sql, "SELECT * FROM t", FileFormat::kParquet).rows == 2);
}

TEST_CASE("an answer is a whole stream of Arrow") {
    TestingSession sql(log_with_null());
    const File file = file_of(sql, "SELECT * FROM t", FileFormat::kArrow);
    CHECK(file.rows == 2);
    CHECK(file.bytes.starts_with("\xFF\xFF\xFF\xFF"));
    CHECK(file.bytes.ends_with(std::string_view("\xFF\xFF\xFF\xFF\0\0\0\0", 8)));
    CHECK(file.bytes.size() % 8 == 0);
}

TEST_CASE("a file whose statement fails, or is left, holds nothing afterwards") {
    TestingSession sql(log_with_null());
    for (const FileFormat format : {FileFormat::kParquet, FileFormat::kArrow}) {
        CHECK(file_of(sql, "SELECT (9 - range // 100000)::UTINYINT FROM range(10000000)", format)
                  .sqlstate == "22003");
        CHECK(sql("SELECT 1") == "1\n");
        {
            const auto statement = sql.session().prepare("SELECT * FROM range(1000000000000)");
            REQUIRE(statement.has_value());
            const auto rows = (*statement)->run_as_file(format, {});
            REQUIRE(rows.has_value());
            REQUIRE((*rows)->next().has_value());
        }
        CHECK(sql("SELECT 2") == "2\n");
        CHECK(file_of(sql, "CREATE TEMP TABLE x (a INTEGER)", format).sqlstate == "0A000");
        CHECK(sql("SELECT * FROM x").starts_with("42P01"));
        // The session still may not open files itself.
        CHECK(sql("COPY (SELECT 1) TO 'answer.parquet'").starts_with("42501"));
        CHECK(sql("COPY (SELECT 1) TO '/dev/stdout' (FORMAT parquet)").starts_with("42501"));
    }
}

}  // namespace
}  // namespace dlog::contract
