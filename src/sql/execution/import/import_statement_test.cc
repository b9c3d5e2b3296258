/// Files of other writers are tested in tests/sql/files/import_test.py and parquet_files_test.py.
#include <doctest/doctest.h>

#include "base/joined.h"
#include "base/result.h"
#include "codec/compression.h"
#include "contract/import_command.h"
#include "contract/notice_collector.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

class Importer {
  public:
    explicit Importer(Engine& engine = testing_engine()) : sql(make_log(), engine) {
        sql.session().set_client(&client_);
    }

    /// Returns the warnings since the last call.
    std::string warnings() {
        return joined(client_.take(), ";", [](const Error& each) { return each.message; });
    }

    std::string file_of(std::string_view query, FileFormat format = FileFormat::kParquet) {
        const auto statement = sql.session().prepare(query).value();
        const auto rows = statement->run_as_file(format, {}).value();
        std::string file;
        while (const Chunk* const chunk = rows->next().value())
            file += chunk->columns[0].at<std::string_view>(0);
        return file;
    }

    /// Returns the number of rows, or the error's code and message. `options` follow the format.
    std::string load(const std::string& target, const std::string& options,
                     const std::vector<std::string>& files) {
        const bool owns_transaction = sql.session().transaction() == TransactionState::kNone;
        if (owns_transaction) sql("BEGIN");
        const auto rows = upload("COPY " + target + " FROM STDIN (FORMAT " + options + ")", files);
        if (owns_transaction) sql(rows ? "COMMIT" : "ROLLBACK");
        return rows ? std::to_string(*rows) : rows.error().sqlstate + " " + rows.error().message;
    }

    std::string send(const std::string& target, const std::string& file) {
        return load(target, "parquet", {file});
    }

    std::string create(const std::string& table, const std::string& file,
                       const std::string& options = {}) {
        return load(table, "auto, CREATE" + options, {file});
    }

    /// Returns the columns that a dry run infers, or its error.
    std::string infer(const std::string& file, const std::string& options = {}) {
        const std::string outcome = create("absent", file, ", DRY_RUN" + options);
        if (outcome.contains(' ')) return outcome;
        std::string columns = sql("SELECT name || ' ' || type FROM import_columns()");
        std::ranges::replace(columns, '\n', ';');
        return columns;
    }

    std::string copy(const std::string& target, std::string_view query) {
        return send(target, file_of(query));
    }

  private:
    NoticeCollector client_;

  public:
    TestingSession sql;

  private:
    Result<std::uint64_t> upload(const std::string& text, const std::vector<std::string>& files) {
        constexpr std::size_t kPieceBytes = 100'000;
        DLOG_TRY_ASSIGN(const auto statement, sql.session().prepare(text));
        const auto pass = [&](std::optional<std::string> piece) {
            return statement->run({&piece, 1});
        };
        for (const std::string& file : files) {
            if (&file != &files.front()) DLOG_TRY(pass(""));
            for (std::size_t at = 0; at < file.size(); at += kPieceBytes)
                DLOG_TRY(pass(file.substr(at, kPieceBytes)));
        }
        DLOG_TRY_ASSIGN(const auto rows, pass(std::nullopt));
        return rows->affected();
    }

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
    CHECK(in.create("t", in.file_of("SELECT 3 AS a, 'three' AS b")).starts_with("42703"));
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

TEST_CASE("reserved names are data unless the file is an exported topic") {
    Importer in;
    const std::string file = R"({"_key":"k","_offset":5,"_value":0.5})";
    CHECK(in.infer(file) == "_key_1 TEXT;_offset_1 BIGINT;_value_1 DOUBLE;");
    CHECK(in.warnings().contains("_offset is reserved"));
    CHECK(in.create("others", file) == "1");
    CHECK(in.create("others", file) == "1");
    CHECK(in.sql("FROM others") == "k|5|0.5\nk|5|0.5\n");
    CHECK(in.create("t", R"({"n":1,"_error":"lost"})").starts_with("42703"));
    in.sql("CREATE TABLE keyed (n BIGINT PRIMARY KEY)");
    CHECK(in.create("keyed", R"({"n":1,"_key":"lost"})").starts_with("42703"));
    CHECK(in.infer("_partition,_offset,_timestamp,_key,n\n0,0,2026-01-02,k,1\n") == "n BIGINT;");
    CHECK(in.warnings().ends_with("left out: _partition, _offset"));
}

TEST_CASE("an import warns if it has to guess the layout of a file") {
    Importer in;
    const auto warnings = [&](const std::string& file, const std::string& options = {}) {
        in.infer(file, options);
        return in.warnings();
    };
    CHECK(warnings("name,n\nann,1\n").empty());
    CHECK(warnings("ann,oslo\nbob,rome\n", ", HEADER false").empty());
    CHECK(warnings("ann,oslo\nbob,rome\n").contains("as the names"));
    CHECK(warnings("1,a,NA\n2,b,3\n3,c,4\n").contains("as the names"));
    CHECK(warnings("country,2025\nx,1\ny,2\n").contains("as data"));
    CHECK(warnings("Report\na,b\n1,2\n3,4\n").contains("one column"));
    CHECK(warnings(R"({"features":[{"n":1}]})").contains("one row"));
    CHECK(in.infer(",a,b\n0,x,y\n1,z,w\n") == "column0 BIGINT;a TEXT;b TEXT;");
    CHECK(in.infer("sep=;\r\na;b\r\n1;2,5\r\n") == "a BIGINT;b TEXT;");
}

TEST_CASE("an import warns if rows that lack a member do not get its default") {
    Importer in;
    in.sql("CREATE TABLE filled (n INT, s TEXT DEFAULT 'd')");
    CHECK(in.create("filled", R"({"n":1} {"n":2})") == "2");
    CHECK(in.create("filled", R"({"s":null} {"n":3,"s":"x"})") == "2");
    CHECK(in.warnings().empty());
    CHECK(in.create("filled", R"({"n":4} {"n":5,"s":"y"})") == "2");
    CHECK(in.warnings().starts_with("column s is NULL"));
    CHECK(in.sql("SELECT s FROM filled") == "d\nd\nNULL\nx\nNULL\ny\n");
}

TEST_CASE("an import truncates no time, and widens no integer to REAL") {
    Importer in;
    in.sql("CREATE TABLE clocks (a TIMESTAMP(1)[], t TIME, i INTERVAL, n TIMESTAMP_NS)");
    for (const char* const row :
         {R"({"a":["2026-01-02 03:04:05.55"]})", R"({"t":"2026-01-02 03:04:05"})",
          R"({"t":"03:04:05+02"})", R"({"i":"1.0000001 seconds"})", R"({"n":"1500-01-02"})"})
        CHECK_MESSAGE(in.create("clocks", row).starts_with("22P02 line 1"), row);
    CHECK(in.create("clocks", R"({"a":["2026-01-02 03:04:05.5",null],"t":"03:04","i":"1.5 s"})") ==
          "1");
    CHECK(in.infer("t\n1500-01-02 00:00:00\n2026-01-02 00:00:00.000000001\n") == "t TEXT;");
    CHECK(in.load("mixed", "auto, CREATE, NAMES ('a', 'b')",
                  {"n\n16777217\n", in.file_of("SELECT 0.5::REAL AS n")}) == "2");
    CHECK(in.sql("SELECT max(n)::BIGINT FROM mixed") == "16777217\n");
}

TEST_CASE("with DATE_ORDER iso, only the times that a record may have are inferred") {
    Importer in;
    const std::string row =
        R"({"a":"2026-03-01T10:00Z","b":"01:30:00 PM","c":"2026-03-01T10:00:00Z","d":"01:30:00"})";
    CHECK(in.infer(row) == "a TIMESTAMPTZ;b TIME;c TIMESTAMPTZ;d TIME;");
    CHECK(in.infer(row, ", DATE_ORDER iso") == "a TEXT;b TEXT;c TIMESTAMPTZ;d TIME;");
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

TEST_CASE("an import into a temporary table creates no topic of that name") {
    Importer in;
    in.sql("CREATE TEMP TABLE own (n INT)");
    CHECK(in.create("own", "n\n1\n") == "1");
    CHECK(in.load("own", "auto, CREATE always", {"n\n2\n"}).starts_with("42P07"));
    CHECK(in.sql("FROM own") == "1\n");
    CHECK(in.sql("FROM public.own").starts_with("42P01"));
}

TEST_CASE("an import command survives its text") {
    const ImportCommand command{.table = "s.\"a b\"",
                                .columns = "(x, y)",
                                .format = ImportFormat::kCsv,
                                .create = ImportCommand::Create::kAlways,
                                .is_dry_run = true,
                                .keeps_rejects = true,
                                .key = {"X", "it's"},
                                .types = {"y", "DECIMAL(9,2)"},
                                .names = {"a\\b.csv", ")"},
                                .sample_rows = 0,
                                .path = "a.b",
                                .delimiter = '\t',
                                .has_header = false,
                                .null = "",
                                .date_order = DateOrder::kDayFirst};
    CHECK(parse_import(command.text()).value() == command);
    CHECK(parse_import("COPY t FROM STDIN (FORMAT csv)").value() == std::nullopt);
}

TEST_CASE("inference never loses digits") {
    Importer in;
    CHECK(in.infer("a,b,c,d,e\n1,1.5,007,+49,NaN\n-2,2,1,1,1e3\n") ==
          "a BIGINT;b DOUBLE;c TEXT;d TEXT;e DOUBLE;");
    const std::string wide =
        "a,b,c,d\n9223372036854775808,0.12345678901234567890123,"
        "9007199254740993," +
        std::string(39, '7') + "\n1,1,0.5,1\n";
    CHECK(in.infer(wide) == "a HUGEINT;b DECIMAL(38,23);c DECIMAL(38,18);d TEXT;");
    CHECK(in.create("wide", wide) == "2");
    CHECK(in.sql("SELECT a, b, c = 9007199254740993 FROM wide LIMIT 1") ==
          "9223372036854775808|0.12345678901234567890123|true\n");
    CHECK(in.infer("a,b\n0.30000000000000004,1.000000000000000056e-01\n") == "a DOUBLE;b DOUBLE;");
    CHECK(in.infer(R"({"a":{"b":[18446744073709551616],"c":"1"},"d":[1,"x"],"e":null})") ==
          R"(a STRUCT("b" HUGEINT[], "c" TEXT);d JSON[];e TEXT;)");
}

TEST_CASE("inference finds dates and times, and does not guess the order of day and month") {
    Importer in;
    const std::string times =
        "a,b,c,d,e\n2026-01-02,2026/01/02 3:04,2026-01-02T03:04:05+01:00,"
        "2026-01-02 03:04:05.123456789,03:04:05\n";
    CHECK(in.infer(times) == "a DATE;b TIMESTAMP;c TIMESTAMPTZ;d TIMESTAMP_NS;e TIME;");
    CHECK(in.create("times", times) == "1");
    CHECK(in.sql("SELECT epoch(c)::BIGINT % 86400, epoch_ns(d) % 1000000000 FROM times") ==
          "7445|123456789\n");
    CHECK(in.infer("a,b\n01/02/2026,2026-02-30\n") == "a TEXT;b TEXT;");
    CHECK(in.create("days", "a,n\n01/02/2026,1\n13/02/2026,2\n") == "2");
    CHECK(in.create("days", "a,n\n01/02/2026,3\n").starts_with("22P02 line 2, column a"));
    CHECK(in.create("days", "a,n\n01/02/2026,3\n", ", DATE_ORDER mdy") == "1");
    CHECK(in.sql("SELECT a::TEXT FROM days") == "2026-02-01\n2026-02-13\n2026-01-02\n");
}

TEST_CASE("a value that does not fit the sampled type fails with its place and leaves no table") {
    Importer in;
    const std::string start = "n,s\n1,\"two\nlines\"\n2,x\n";
    for (const std::string value : {"1.5", "007", "0x10", "x", "9223372036854775808"})
        CHECK(in.create("late", start + value + ",y\n", ", SAMPLE 2, NAMES ('a.csv')") ==
              "22P02 a.csv: line 5, column n: \"" + value + "\" does not fit the type BIGINT");
    CHECK(in.sql("FROM late").starts_with("42P01"));
    CHECK(in.create("late", start + "1.5,y\n", ", SAMPLE 0") == "3");
    CHECK(in.create("late", "n\n0.12345678901234567890123\n").starts_with("22P02"));
    CHECK(in.create("late", "n\n0.12345678901234567890123\n", ", TYPES ('n', 'DOUBLE')") == "1");
}

TEST_CASE("an import turns no number into 0 or Infinity") {
    Importer in;
    in.sql("CREATE TABLE f (r REAL, d DOUBLE PRECISION, l REAL[])");
    CHECK(in.create("f", "r\n1e-999\n", ", HEADER true") ==
          R"(22003 line 2, column r: "1e-999" is out of range for the type REAL)");
    CHECK(in.create("f", R"({"r": -1e39})").starts_with("22003"));
    CHECK(in.create("f", R"({"l": [0, 1e-50]})").starts_with("22003 line 1, column l[]"));
    CHECK(in.create("f", R"({"d": 1e-999})").starts_with("22P02"));
    for (const std::string row : {R"({"d": 1e-999})", R"({"d": 1e999})"})
        CHECK(in.create("f", row, ", TYPES ('d', 'DOUBLE')").starts_with("22003"));
    for (const std::string number : {"1e-300", "1e300"})
        CHECK(in.copy("f", "SELECT '" + number + "'::DOUBLE AS r").starts_with("22"));
    CHECK(in.create("f", "r,d\n0e-999,-0.0\n1e-40,5e-324\n-Infinity,NaN\n") == "3");
    CHECK(in.copy("f", "SELECT 0::DOUBLE AS r") == "1");
    CHECK(in.infer("a,b\n1e-999,1\n") == "a TEXT;b BIGINT;");
}

TEST_CASE("an append rounds and drops nothing, at any depth and in any format") {
    Importer in;
    in.sql("CREATE TABLE deep (o STRUCT(p DECIMAL(9,2), q INT[]), d DATE, m MAP(TEXT, INT))");
    CHECK(in.create("deep", R"({"o":{"P":1.50,"q":[1,2.0]},"m":{"k":1}})") == "1");
    CHECK(in.create("deep", R"({"o":{"p":1.505}})").starts_with("22P02 line 1, column o.p:"));
    CHECK(in.create("deep", R"({"o":{"q":[1,1.5]}})").starts_with("22P02 line 1, column o.q[]:"));
    CHECK(in.create("deep", R"({"o":{"r":1}})").starts_with("22P04 line 1, column o.r:"));
    CHECK(in.create("deep", R"({"m":{"k":0.5}})").starts_with("22P02"));
    CHECK(in.create("deep", R"({"d":"2026-01-02 03:04"})").starts_with("22P02"));
    CHECK(in.create("deep", "o,d\n\"{'q': [1.5]}\",\n", ", HEADER").starts_with("22P02"));
    for (const FileFormat format : {FileFormat::kParquet, FileFormat::kArrow}) {
        const auto append = [&](const char* query) {
            return in.create("deep", in.file_of(query, format));
        };
        CHECK(append("SELECT {'q': [3.0]} AS o, TIMESTAMP '2026-01-02' AS d") == "1");
        CHECK(append("SELECT {'q': [1.5::DOUBLE]} AS o").starts_with("22P02 row 1, column o.q[]:"));
        CHECK(append("SELECT {'p': 1, 'r': 1} AS o").starts_with("22P04 row 1, column o.r:"));
        CHECK(append("SELECT TIMESTAMP '2026-01-02 03:04' AS d").starts_with("22P02"));
    }
    CHECK(in.sql("SELECT o.p, o.q[1], m['k'] FROM deep") == "1.50|1|1\nNULL|3|NULL\nNULL|3|NULL\n");
}

TEST_CASE("an append respects lengths and precisions, and does not take a header for data") {
    Importer in;
    in.sql(R"(CREATE TABLE tight (s VARCHAR(4), at TIMESTAMP(1), "2026" INT))");
    CHECK(in.create("tight", R"({"s":"four","at":"2026-01-02 03:04:05.5"})") == "1");
    CHECK(in.create("tight", R"({"s":"longer"})").starts_with("22P02 line 1, column s:"));
    CHECK(in.create("tight", R"({"at":"2026-01-02 03:04:05.55"})").starts_with("22P02"));
    CHECK(in.create("tight (s, \"2026\")", "s,2026\nx,1\n").contains("may be a header"));
}

TEST_CASE("JSON members become columns wherever they first appear") {
    Importer in;
    const std::string lines = R"({"e":1,"o":{"a":1}})"
                              "\n"
                              R"({"E":2,"e":3,"o":{"b":"x"},"z":true})";
    CHECK(in.infer(lines, ", SAMPLE 1") ==
          R"(e BIGINT;o STRUCT("a" BIGINT, "b" TEXT);E_1 BIGINT;z BOOLEAN;)");
    CHECK(in.create("cases", lines, ", SAMPLE 1") == "2");
    CHECK(in.create("cases", R"({"E":4})") == "1");
    CHECK(in.sql("SELECT e, e_1, o.b FROM cases") == "1|NULL|NULL\n3|2|x\nNULL|4|NULL\n");
    CHECK(in.infer(R"({"o":{"a":1,"A":2}})") == "o JSON;");
}

TEST_CASE("the rows of JSON are lines, array elements or the array at a path") {
    Importer in;
    CHECK(in.create("t", "[\n{\"n\":1},\n{\"n\":\n2}\n]") == "2");
    CHECK(in.create("t", "{\n\"n\":3\n}\n{\"n\":4}") == "2");
    const std::string page = R"({"skip":["]",{"a":"\""}],"a":{"b":[{"n":5}],"c":{}},"z":1})";
    CHECK(in.create("t", page + "\n" + page, ", PATH 'a.b'") == "2");
    CHECK(in.create("t", "[]") == "0");
    CHECK(in.create("t", page, ", PATH 'a.x'") ==
          R"(22P04 line 1: the document has no member "x")");
    for (std::size_t size = 1; size < page.size(); ++size)
        CHECK(in.create("t", page.substr(0, size), ", PATH 'a.b'").starts_with("22P04"));
    CHECK(in.create("t", "[{\"n\":1}\n{\"n\":2}]").starts_with("22P04 line 2: invalid JSON"));
    CHECK(in.create("t", "{\"s\":" + std::string(9000, '[') + std::string(9000, ']') + "}")
              .starts_with("22P04"));
    CHECK(in.sql("SELECT n FROM t") == "1\n2\n3\n4\n5\n5\n");
}

TEST_CASE("CSV keeps quotes, line breaks and empty strings") {
    Importer in;
    CHECK(
        in.create("t", "\xEF\xBB\xBFn;s\r\n1;\"a;\"\"b\"\"\r\nc\"\r\n\r\n2;\"\"\r\n3;\r\n4;'x'") ==
        "4");
    CHECK(in.create("t", "5\tfive\n6\tNA\n7\tx\n", ", NULL 'NA'") == "3");
    CHECK(in.sql("FROM t") == "1|a;\"b\"\r\nc\n2|\n3|NULL\n4|'x'\n5|five\n6|NULL\n7|x\n");
    CHECK(in.create("t", "n,s\n1,a\n2,\"b\n3,c\n").starts_with("22P04 line 3: the file ends"));
    CHECK(in.create("t", "n,s\n1,a\n2,caf\xE9\n") == "22P04 line 3, column s: invalid UTF-8");
    CHECK(in.create("t", std::string("\xFF\xFEn\0", 4)).contains("UTF-16"));
    // The first row could be data, so the columns are not matched by position.
    CHECK(in.create("t", "x,y\n1,a\n").starts_with("42703"));
}

TEST_CASE("the table of several files has all their columns") {
    Importer in;
    CHECK(in.load("many", "auto, CREATE, NAMES ('a', 'b', 'empty', 'c')",
                  {"id,x\n1,1\n", R"({"ID":2,"x":0.5,"y":"b"})", "",
                   in.file_of("SELECT 3 AS id, true AS z")}) == "3");
    CHECK(in.sql("FROM many") == "1|1|NULL|NULL\n2|0.5|b|NULL\n3|NULL|NULL|true\n");
    CHECK(in.load("many", "auto, NAMES ('a', 'b')", {"id,x\n4,1\n", "id,w\n5,1\n"}) ==
          R"(42703 b: table "many" has no column "w")");
    CHECK(in.sql("SELECT count(*) FROM many") == "3\n");
}

TEST_CASE("rejected rows are set aside with their places") {
    Importer in;
    CHECK(in.create("keyed", "k,n\n1,1\n2,2\n3,x\n4\n,5\n6,6,6\n7,7\n",
                    ", REJECTS, SAMPLE 2, KEY ('k'), NAMES ('a')") == "3");
    CHECK(in.sql("SELECT file, line, column_name, record FROM import_rejects()") ==
          "a|4|n|3,x\na|5|n|4\na|6|k|,5\na|7||6,6,6\n");
    CHECK(in.create("keyed", "{\"k\":8\n[1]\n{\"k\":9}\n{\"k\":1,\"k\":2}", ", REJECTS") == "1");
    CHECK(in.sql("SELECT line FROM import_rejects()") == "1\n2\n4\n");
    CHECK(in.sql("SELECT k FROM keyed ORDER BY k") == "1\n2\n7\n9\n");
    CHECK(in.create("keyed", "k,n\n1,1\n").starts_with("23505"));
    CHECK(in.create("keyed", "k,n\n10,1\n", ", KEY ('n')").starts_with("22023"));
}

TEST_CASE("compressed files are read to their ends, and rows may span reads") {
    Importer in;
    std::string rows = "n,s\r\n";
    for (int n = 0; n < 12'000; ++n)
        rows += std::to_string(n) + ",\"" + std::string(90, 'x') + "\n\"\r\n";
    for (const auto compression : {codec::Compression::kGzip, codec::Compression::kZstd}) {
        std::vector<std::uint8_t> bytes;
        REQUIRE(codec::compress(compression, as_bytes(rows), 1, bytes));
        REQUIRE(codec::compress(compression, as_bytes(std::string_view("x,y\n")), 1, bytes));
        const std::string file(bytes.begin(), bytes.end());
        CHECK(in.create("t", file, ", DRY_RUN").starts_with("22P02 line 24002, column n"));
        CHECK(
            in.create("t", file.substr(0, file.size() - 1)).starts_with("22P04 cannot decompress"));
    }
    CHECK(in.sql("FROM t").empty());
}

TEST_CASE("a damaged Arrow stream is an error that leaves the engine as it was") {
    Importer in;
    const std::string file =
        in.file_of("SELECT range AS n, ['x'] AS s FROM range(3)", FileFormat::kArrow);
    CHECK(in.infer(file) == "n BIGINT;s TEXT[];");
    CHECK(in.infer(file.substr(0, file.size() - 8)).starts_with("22P04"));
    for (std::size_t at = 0; at < file.size(); ++at) {
        std::string changed = file;
        changed[at] = static_cast<char>(changed[at] ^ (1 << (at % 8)));
        const std::string said = in.load("t", "arrow, DRY_RUN", {changed});
        REQUIRE_MESSAGE((!said.starts_with("57P01") && !said.starts_with("XX")), at, said);
    }
}

}  // namespace
}  // namespace dlog::contract
