/// Imports of Parquet files. Files of other writers are tested in
/// tests/clients/parquet_files_test.py.
#include <doctest/doctest.h>

#include "contract/parquet_import.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

class Importer {
  public:
    explicit Importer(Engine& engine = testing_engine()) : sql(make_log(), engine) {}

    std::string file_of(std::string_view query) {
        const auto statement = sql.session().prepare(query).value();
        const auto rows = statement->run_as_file(FileFormat::kParquet, {}).value();
        std::string file;
        while (const Chunk* const chunk = rows->next().value())
            file += chunk->columns[0].at<std::string_view>(0);
        return file;
    }

    /// Returns the number of rows, or the error's code and message.
    std::string send(std::string_view target, std::string_view file) {
        constexpr std::size_t kPieceBytes = 100'000;
        const auto said = [](const Error& error) { return error.sqlstate + " " + error.message; };
        const auto statement = sql.session().prepare(parquet_import_text(target, ""));
        if (!statement) return said(statement.error());
        for (std::size_t at = 0;; at += kPieceBytes) {
            std::optional<std::string> piece;
            if (at < file.size()) piece = file.substr(at, kPieceBytes);
            const auto rows = (*statement)->run({&piece, 1});
            if (!rows) return said(rows.error());
            if (!piece) return std::to_string((*rows)->affected());
        }
    }

    std::string copy(std::string_view target, std::string_view query) {
        return send(target, file_of(query));
    }

    TestingSession sql;

  private:
    static std::shared_ptr<TestingLog> make_log() {
        auto log = std::make_shared<TestingLog>();
        log->add_topic({.name = "t", .fields = {{"n", "BIGINT"}, {"s", "VARCHAR"}}});
        log->add_topic({.name = "raw"});
        return log;
    }
};

TEST_CASE("an import matches columns by name") {
    Importer in;
    CHECK(in.copy("t", "SELECT 'one' AS S, 1 AS n") == "1");
    CHECK(in.copy("t", "SELECT '2' AS n") == "1");
    CHECK(in.copy("t (s)", "SELECT 3 AS n, 'three' AS s, 0 AS other") == "1");
    CHECK(in.copy("t", "SELECT 4 AS n WHERE false") == "0");
    CHECK(in.sql("FROM t") == "1|one\n2|NULL\nNULL|three\n");
}

TEST_CASE("an import matches columns by position if their names are others") {
    Importer in;
    CHECK(in.copy("t", "SELECT 1 AS a, 'one' AS b") == "1");
    CHECK(in.copy("t (s, n)", "SELECT 'two' AS a, 2 AS b") == "1");
    CHECK(in.sql("FROM t") == "1|one\n2|two\n");
}

TEST_CASE("an import refuses columns that it would lose or have to guess") {
    Importer in;
    CHECK(in.copy("t", "SELECT 'x' AS s, 1 AS m") == R"(42703 table "t" has no column "m")");
    CHECK(in.copy("t", "SELECT 1 AS a").starts_with("42703"));
    CHECK(in.copy("t", "SELECT 1 AS _offset").starts_with("42703"));
    CHECK(in.copy("t (n)", "SELECT 1 AS a, 2 AS b") == R"(42703 the file has no column "n")");
    CHECK(in.copy("t (n, n)", "SELECT 1 AS n").starts_with("42701"));
    CHECK(in.copy("raw", "SELECT 1 AS n").starts_with("42703"));
    CHECK(in.copy("absent", "SELECT 1 AS n").starts_with("42P01"));
}

TEST_CASE("an import keeps the parts of records, but not their places") {
    Importer in;
    const std::string file = in.file_of(
        "SELECT 9 AS _partition, 9 AS _offset, to_timestamp(5) AS _timestamp, 'k' AS _key, 1 AS n");
    CHECK(in.send("t", file) == "1");
    CHECK(in.sql("SELECT _partition, _offset, _timestamp, _key, n FROM t") == "0|0|5000000|k|1\n");
    CHECK(in.send("t (_partition, n)", file) == R"(22023 topic "t" has no partition 9)");
    in.sql("CREATE TABLE keyed (n BIGINT PRIMARY KEY)");
    CHECK(in.send("keyed", file) == "1");
    CHECK(in.sql("FROM keyed") == "1\n");
}

TEST_CASE("an import writes all rows in their order, or none") {
    Importer in;
    const std::string rows = "SELECT range AS n, md5(range::VARCHAR) AS s FROM range(130000)";
    CHECK(in.copy("t (s, n)", rows + " UNION ALL SELECT 1, NULL") == "130001");
    CHECK(in.sql("SELECT count(*) FROM t WHERE n = _offset AND s = md5(n::VARCHAR)") == "130000\n");
    CHECK(in.copy("t", "SELECT if(range < 20000, '1', 'x') AS n FROM range(20001)")
              .starts_with("22P02"));
    in.sql("BEGIN READ ONLY");
    CHECK(in.copy("t", "SELECT 1 AS n").starts_with("25006"));
    in.sql("ROLLBACK");
    CHECK(in.sql("SELECT count(*) FROM t") == "130001\n");
}

TEST_CASE("a damaged file is an error that leaves the engine as it was") {
    Importer in;
    const std::string file = in.file_of("SELECT range AS n, 'x' || n % 2 AS s FROM range(20)");
    for (const std::string& bad : {std::string(), std::string("n,s\n1,text\n2,more text\n"),
                                   file.substr(0, file.size() - 1), file.substr(100)})
        CHECK(in.send("t", bad).starts_with("22P04"));
    CHECK(in.sql("FROM t").empty());
    // Some corruptions only change values, since DuckDB neither writes nor verifies checksums.
    for (std::size_t at = 0; at < file.size(); ++at) {
        std::string changed = file;
        changed[at] = static_cast<char>(changed[at] ^ (1 << (at % 8)));
        const std::string said = in.send("t", changed);
        REQUIRE_MESSAGE((!said.starts_with("57P01") && !said.starts_with("XX")), at, said);
    }
    CHECK(in.send("t", file) == "20");
}

TEST_CASE("a file takes no more than the memory if there is no spill folder") {
    const auto engine = open_engine({.memory_bytes = 32 << 20}).value();
    Importer in(*engine);
    CHECK(in.send("t", std::string(40 << 20, 'x')).starts_with("53200"));
    CHECK(in.copy("t", "SELECT 1 AS n") == "1");
}

TEST_CASE("an import leaves nothing in DuckDB's cache of files") {
    const auto engine = open_engine({}).value();
    Importer in(*engine);
    const TableMemory before = engine->table_memory();
    CHECK(in.copy("t", "SELECT 1 AS n") == "1");
    CHECK(engine->table_memory().index_bytes == before.index_bytes);
}

TEST_CASE("no statement names a file of the server by way of an import") {
    Importer in;
    for (const char* const text :
         {"COPY t FROM '/etc/passwd' (FORMAT parquet)", "COPY t FROM '/dev/stdin' (FORMAT parquet)",
          "COPY t FROM '/etc/passwd' -- FROM STDIN (FORMAT parquet)",
          "EXPLAIN ANALYZE COPY t FROM STDIN (FORMAT parquet)"})
        CHECK_MESSAGE(in.sql(text).starts_with("42501"), text);
    CHECK(in.copy("t", "SELECT 1 AS n") == "1");
    CHECK(in.sql("FROM imported_rows()").starts_with("42883"));
}

}  // namespace
}  // namespace dlog::contract
