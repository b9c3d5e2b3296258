#include "backend/backend.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "backend/testing_engine.h"
#include "base/bytes.h"
#include "wire/output.h"
#include "wire/testing_client.h"

namespace dlog::backend::testing {
namespace {

using wire::testing::lines_of;
using wire::testing::Says;

/// Sends messages in one buffer and collects the server's responses.
struct BackendTalk {
    Lines say(Says& says) {
        const Buffer input = says.take();
        ByteView rest = input.view();
        Lines lines;
        wire::Next next = wire::Next::kOutput;
        while (next == wire::Next::kOutput) {
            wire::Output output;
            next = backend.advance(session, rest, output);
            most_bytes = std::max(most_bytes, output.size());
            const Buffer said = output.take();
            ByteView bytes = said.view();
            for (std::string& line : lines_of(bytes)) {
                if (line[0] != 'S') lines.push_back(std::move(line));
            }
            CHECK(bytes.empty());
        }
        has_ended = next == wire::Next::kEnd;
        return lines;
    }
    Lines say(Says&& says) { return say(says); }
    Lines query(std::string_view text) { return say(Says().query(text)); }

    SharedState state;
    TestSession session{state};
    Backend backend;
    std::size_t most_bytes = 0;
    bool has_ended = false;
};

TEST_CASE("a simple query is answered with its columns, rows and tag") {
    BackendTalk talk;
    CHECK(talk.query("SELECT series 2") == Lines{"T n:20", "D 0", "D 1", "C SELECT 2", "Z I"});
    CHECK(talk.query("INSERT 3") == Lines{"C INSERT 0 3", "Z I"});
    CHECK(talk.query(" ; ") == Lines{"I", "Z I"});
    CHECK(talk.query("SELECT series 1; INSERT 2;") ==
          Lines{"T n:20", "D 0", "C SELECT 1", "C INSERT 0 2", "Z I"});
}

TEST_CASE("an error ends a query, and what stands behind it is not run") {
    BackendTalk talk;
    CHECK(talk.query("INSERT 1; nonsense; INSERT 2") == Lines{"C INSERT 0 1", "E 42601", "Z I"});
    CHECK(talk.query("BEGIN; nonsense") == Lines{"C BEGIN", "E 42601", "Z E"});
    CHECK(talk.query("INSERT 1") == Lines{"E 25P02", "Z E"});
    CHECK(talk.query("ROLLBACK") == Lines{"C ROLLBACK", "Z I"});
}

TEST_CASE("a session that is over ends its connection") {
    BackendTalk talk;
    CHECK(talk.query("SELECT gone; INSERT 1") == Lines{"E 57P01"});
    CHECK(talk.has_ended);
    BackendTalk extended;
    CHECK(extended.say(Says().parse("", "SELECT gone").bind("", "", {}).execute("").sync()) ==
          Lines{"1", "2", "E 57P01"});
    CHECK(extended.has_ended);
}

TEST_CASE("a prepared statement runs with its parameters, in text and in binary") {
    BackendTalk talk;
    CHECK(talk.say(Says()
                       .parse("s", "SELECT echo $1", {23})
                       .describe('S', "s")
                       .bind("", "s", {"7"})
                       .execute("")
                       .bind("", "s", {std::string("\0\0\1\0", 4)}, 1)
                       .describe('P', "")
                       .execute("")
                       .bind("", "s", {std::nullopt})
                       .execute("")
                       .sync()) == Lines{"1", "t 23", "T text:25", "2", "D 7", "C SELECT 1", "2",
                                         "T text:25", "D 256", "C SELECT 1", "2", "D null",
                                         "C SELECT 1", "Z I"});
    CHECK(std::ranges::count(talk.state.prepared, "SELECT echo $1; INTEGER") > 0);
    // Several statements before a Sync are one transaction.
    CHECK(talk.state.prepared.back() == "COMMIT");
    CHECK(talk.say(Says().close('S', "s").bind("", "s", {"7"}).sync()) ==
          Lines{"3", "E 26000", "Z I"});
}

TEST_CASE("after an error everything up to the next Sync is left out") {
    BackendTalk talk;
    CHECK(talk.say(Says()
                       .bind("", "unknown")
                       .execute("")
                       .parse("", "INSERT 1")
                       .sync()
                       .parse("", "INSERT 1")
                       .bind("", "")
                       .execute("")
                       .sync()) == Lines{"E 26000", "Z I", "1", "2", "C INSERT 0 1", "Z I"});
}

TEST_CASE("a portal goes on where it was suspended") {
    BackendTalk talk;
    CHECK(talk.say(Says()
                       .parse("", "SELECT series 3")
                       .bind("p", "")
                       .execute("p", 2)
                       .execute("p", 2)
                       .sync()
                       .execute("p")
                       .sync()) ==
          Lines{"1", "2", "D 0", "D 1", "s", "D 2", "C SELECT 1", "Z I", "E 34000", "Z I"});
}

TEST_CASE("rows that are left are kept when another statement runs, unless they are too many") {
    BackendTalk talk;
    const auto read_around = [&](std::string_view text) {
        (void)talk.query("BEGIN");
        (void)talk.say(Says().parse("", text).bind("p", "").execute("p", 1).sync());
        (void)talk.query("INSERT 1");
        CHECK(talk.state.open_rows == 0);
        const Lines lines = talk.say(Says().execute("p").sync());
        (void)talk.query("ROLLBACK");
        return lines;
    };
    const Lines all = read_around("SELECT series 1000");
    CHECK(all.size() == 1001);
    CHECK(all.front() == "D 1");
    CHECK(all[998] == "D 999");
    const Lines some = read_around("SELECT series 9000000");
    CHECK(some[some.size() - 2] == "E 54000");
}

TEST_CASE("a large result is said in pieces") {
    BackendTalk talk;
    const Lines lines = talk.query("SELECT series 100000");
    CHECK(lines.size() == 100'003);
    CHECK(lines[100'000] == "D 99999");
    CHECK(talk.most_bytes < Backend::kOutputBytesMax + 1'000);
}

TEST_CASE("cursors are declared, fetched from and closed") {
    BackendTalk talk;
    CHECK(talk.query("BEGIN; DECLARE c CURSOR FOR SELECT series 5") ==
          Lines{"C BEGIN", "C DECLARE CURSOR", "Z T"});
    CHECK(talk.query("FETCH FORWARD 2 FROM c") ==
          Lines{"T n:20", "D 0", "D 1", "C FETCH 2", "Z T"});
    CHECK(talk.query("FETCH c") == Lines{"T n:20", "D 2", "C FETCH 1", "Z T"});
    CHECK(talk.query("FETCH ALL FROM \"c\"") == Lines{"T n:20", "D 3", "D 4", "C FETCH 2", "Z T"});
    CHECK(talk.query("FETCH 1 FROM c") == Lines{"T n:20", "C FETCH 0", "Z T"});
    CHECK(talk.query("CLOSE c; FETCH c") == Lines{"C CLOSE CURSOR", "E 34000", "Z E"});
    CHECK(talk.query("DECLARE a CURSOR FOR DECLARE b CURSOR FOR SELECT series 1")[0] == "E 42601");
}

TEST_CASE("a cursor with SCROLL goes both ways, and others only forward") {
    BackendTalk talk;
    (void)talk.query("BEGIN; DECLARE c SCROLL CURSOR FOR SELECT series 1000");
    const auto rows = [&](std::string_view way) {
        std::string all;
        for (const std::string& line : talk.query("FETCH " + std::string(way) + " FROM c")) {
            if (line[0] == 'D' || line[0] == 'E') all += line.substr(1);
        }
        return all;
    };
    CHECK(rows("LAST") == " 999");
    CHECK(rows("NEXT") == "");
    CHECK(rows("BACKWARD 2") == " 999 998");
    CHECK(rows("ABSOLUTE 302") == " 301");
    CHECK(rows("-3") == " 300 299 298");
    CHECK(rows("0") == " 298");
    CHECK(rows("RELATIVE -297") == " 1");
    CHECK(rows("BACKWARD ALL") == " 0");
    CHECK(talk.query("MOVE ALL IN c") == Lines{"C MOVE 1000", "Z T"});
    (void)talk.query("CLOSE c; DECLARE c CURSOR FOR SELECT series 1000");
    CHECK(rows("ABSOLUTE 700") == " 699");
    CHECK(rows("PRIOR") == " 55000");
}

TEST_CASE("only a cursor WITH HOLD outlives its transaction, and only a commit") {
    BackendTalk talk;
    CHECK(talk.query("DECLARE a CURSOR FOR SELECT series 2") == Lines{"E 25P01", "Z I"});
    (void)talk.query(
        "BEGIN; DECLARE a CURSOR FOR SELECT series 2; "
        "DECLARE b CURSOR WITH HOLD FOR SELECT series 2; COMMIT");
    (void)talk.query("BEGIN; DECLARE c CURSOR WITH HOLD FOR SELECT series 2; ROLLBACK");
    CHECK(talk.query("FETCH a")[0] == "E 34000");
    CHECK(talk.query("FETCH c")[0] == "E 34000");
    CHECK(talk.query("FETCH b")[1] == "D 0");
}

TEST_CASE("statements that come together are one transaction, and one alone needs none") {
    BackendTalk talk;
    const auto ends = [&](Says& says) {
        talk.state.prepared.clear();
        CHECK(talk.say(says).back() == "Z I");
        std::string all;
        for (const std::string& text : talk.state.prepared) {
            if (!text.starts_with("SET")) all += text[0];
        }
        return all;
    };
    CHECK(ends(Says().query("INSERT 1")) == "I");
    CHECK(ends(Says().query("INSERT 1; INSERT 2")) == "IBIC");
    CHECK(ends(Says().query("INSERT 1; nonsense")) == "IBnR");
    CHECK(ends(Says().parse("s", "INSERT 1").bind("", "s").execute("").sync()) == "I");
    CHECK(ends(Says().bind("", "s").execute("").bind("", "s").execute("").sync()) == "BC");
    CHECK(ends(Says().bind("", "s").execute("").bind("", "x").execute("").sync()) == "BR");
    CHECK(talk.query("INSERT 1; BEGIN; INSERT 2").back() == "Z T");
}

TEST_CASE("rows are copied from the client in binary, in whatever pieces") {
    const std::string data = std::string(kBinaryCopyHead) +
                             std::string("\0\2\0\0\0\1x\xff\xff\xff\xff", 11) + "\xff\xff";
    BackendTalk talk;
    const auto copied = [&](std::string_view bytes) {
        Says says;
        says.query("COPY t (a, b) FROM STDIN BINARY");
        for (const char& byte : bytes) says.copy_data({&byte, 1});
        return talk.say(says.bare('c'))[1];
    };
    CHECK(copied(data) == "C COPY 1");
    CHECK(talk.state.inserted == std::vector<std::optional<std::string>>{"x", std::nullopt});
    CHECK(copied(data.substr(0, 25)) == "E 22P04");
    CHECK(copied(data + 'x') == "E 22P04");
    CHECK(copied("1\t2\n") == "E 22P04");
}

TEST_CASE("parameters of the session are set, shown and reset") {
    BackendTalk talk;
    CHECK(talk.query("SET application_name TO 'x'; SHOW application_name") ==
          Lines{"C SET", "T application_name:25", "D x", "C SHOW", "Z I"});
    CHECK(talk.query("RESET application_name; SHOW application_name")[2] == "D ");
    CHECK(talk.query("SET client_encoding = 'euc_tw'") == Lines{"E 22023", "Z I"});
    CHECK(talk.query("SET NAMES 'UTF-8'") == Lines{"C SET", "Z I"});
    CHECK(talk.query("SHOW TRANSACTION ISOLATION LEVEL")[1] == "D read committed");
    CHECK(talk.query("START TRANSACTION ISOLATION LEVEL READ COMMITTED") ==
          Lines{"C START TRANSACTION", "Z T"});
    CHECK(talk.query("SET TRANSACTION READ ONLY; SHOW transaction_read_only")[2] == "D on");
    CHECK(talk.query("COMMIT; SHOW transaction_read_only")[2] == "D off");
}

TEST_CASE("a new default isolation level applies from the next transaction on") {
    for (const char* const text :
         {"SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL SERIALIZABLE",
          "SET default_transaction_isolation = serializable"}) {
        CAPTURE(text);
        BackendTalk talk;
        (void)talk.query("BEGIN");
        (void)talk.query(text);
        CHECK(talk.query("SHOW transaction_isolation")[1] == "D read committed");
        (void)talk.query("COMMIT");
        CHECK(talk.query("SHOW transaction_isolation")[1] == "D serializable");
    }
}

TEST_CASE("RESET ALL does not change the isolation level of an open transaction") {
    BackendTalk talk;
    (void)talk.query("SET default_transaction_isolation = serializable");
    (void)talk.query("BEGIN");
    (void)talk.query("RESET ALL");
    CHECK(talk.query("SHOW transaction_isolation")[1] == "D serializable");
}

TEST_CASE("the engine is told the modes of a transaction, however the client names them") {
    for (const char* const text : {"BEGIN ISOLATION LEVEL SERIALIZABLE",
                                   "START TRANSACTION READ ONLY, ISOLATION LEVEL serializable",
                                   "BEGIN; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
                                   "BEGIN; SET transaction_isolation = serializable"}) {
        CAPTURE(text);
        BackendTalk talk;
        CHECK(talk.query(text).back() == "Z T");
        CHECK(talk.state.prepared.back().starts_with("BEGIN ISOLATION LEVEL serializable"));
        CHECK(talk.query("SHOW transaction_isolation")[1] == "D serializable");
        (void)talk.query("COMMIT");
        CHECK(talk.query("SHOW transaction_isolation")[1] == "D read committed");
    }
}

TEST_CASE("what is set for a transaction is set back at its end") {
    BackendTalk talk;
    (void)talk.query("SET statement_timeout TO '9s'");
    // As in PostgreSQL, BEGIN includes earlier statements of the same query in its transaction.
    CHECK(talk.query("SET statement_timeout TO '8s'; BEGIN; SET LOCAL statement_timeout = 5000; "
                     "SHOW statement_timeout")[4] == "D 5s");
    (void)talk.query("ROLLBACK");
    CHECK(talk.query("SHOW statement_timeout")[1] == "D 9s");
    CHECK(talk.query("SET LOCAL statement_timeout = 1; SHOW statement_timeout")[2] == "D 1ms");
    (void)talk.query("BEGIN; SET statement_timeout = 2; ROLLBACK");
    (void)talk.query("SET statement_timeout = 3; nonsense");
    CHECK(talk.query("SHOW statement_timeout")[1] == "D 9s");
    CHECK(talk.query("SET statement_timeout TO DEFAULT; SHOW statement_timeout")[2] == "D 0");
}

TEST_CASE("a search path may name schemas that do not exist") {
    BackendTalk talk;
    CHECK(talk.query("SET search_path TO tenant7") == Lines{"C SET", "Z I"});
    CHECK(talk.query("SET search_path TO \"$user\", public; SHOW search_path")[2] ==
          "D \"$user\", public");
}

TEST_CASE("rows are copied to the client") {
    BackendTalk talk;
    CHECK(talk.query("COPY (SELECT series 2) TO STDOUT WITH (FORMAT csv, HEADER)") ==
          Lines{"H", "d n\n", "d 0\n", "d 1\n", "c", "C COPY 2", "Z I"});
    const Lines lines = talk.query("COPY (SELECT types) TO STDOUT");
    CHECK(lines[1].find("gr\xC3\xBC\xC3\x9F\\tdich") != std::string::npos);
    CHECK(lines[2] ==
          "d \\N\t\\N\t\\N\t\\N\t\\N\t\\N\t\\N\t\\N\t\\N\t\\N\t\\N\t\\N\t\\N\t\\N\t\\N\t"
          "\\N\t\\N\n");
    CHECK(talk.query("COPY (SELECT series 0) TO STDOUT (FORMAT binary)") ==
          Lines{"H", "d " + std::string(kBinaryCopyHead) + "\xff\xff", "c", "C COPY 0", "Z I"});
}

TEST_CASE("rows are copied to the client as a file") {
    BackendTalk talk;
    CHECK(talk.query("COPY (SELECT series 2) TO STDOUT (FORMAT parquet)") ==
          Lines{"H", "d parquet", "d end", "c", "C COPY 2", "Z I"});
    CHECK(talk.query("COPY (SELECT series 3) TO STDOUT WITH (FORMAT 'arrow')") ==
          Lines{"H", "d arrow", "d end", "c", "C COPY 3", "Z I"});
    CHECK(talk.query("COPY (INSERT 1) TO STDOUT (FORMAT arrow)") == Lines{"E 0A000", "Z I"});
    CHECK(talk.query("COPY t TO STDOUT (FORMAT parquet, DELIMITER ';')") ==
          Lines{"E 22023", "Z I"});
    CHECK(talk.query("COPY t FROM STDIN (FORMAT arrow, QUOTE 'x')") == Lines{"E 22023", "Z I"});
}

TEST_CASE("a copy to the client takes parameters") {
    BackendTalk talk;
    CHECK(talk.say(Says()
                       .parse("", "COPY (SELECT echo $1) TO STDOUT (FORMAT csv)")
                       .bind("", "", {"x"})
                       .describe('P', "")
                       .execute("")
                       .sync()) == Lines{"1", "2", "n", "H", "d x\n", "c", "C COPY 1", "Z I"});
}

TEST_CASE("FETCH and EXECUTE run queries, and no copy and none of each other") {
    for (const char* const text :
         {"COPY (SELECT series 3) TO STDOUT (FORMAT parquet)", "FETCH 1 FROM c"}) {
        CAPTURE(text);
        BackendTalk talk;
        talk.query("BEGIN; DECLARE c CURSOR FOR SELECT series 5");
        talk.say(Says().parse("s", text).bind("p", "s").sync());
        CHECK(talk.query("FETCH 1 FROM p") == Lines{"E 55000", "Z E"});
    }
    BackendTalk talk;
    talk.say(Says().parse("s", "SELECT series 1").parse("e", "EXECUTE s").sync());
    CHECK(talk.query("EXECUTE s") == Lines{"T n:20", "D 0", "C SELECT 1", "Z I"});
    CHECK(talk.query("EXECUTE e") == Lines{"E 42601", "Z I"});
}

TEST_CASE("a statement that SQL prepares runs with the values that EXECUTE selects") {
    BackendTalk talk;
    CHECK(talk.query("PREPARE s AS SELECT echo $1") == Lines{"C PREPARE", "Z I"});
    CHECK(talk.query("EXECUTE s (series 1)") == Lines{"T text:25", "D 0", "C SELECT 1", "Z I"});
    CHECK(talk.query("EXECUTE s (series 2)") == Lines{"T text:25", "E 42601", "Z I"});
    CHECK(talk.query("PREPARE s AS SELECT echo $1") == Lines{"E 42P05", "Z I"});
    CHECK(talk.query("DEALLOCATE s") == Lines{"C DEALLOCATE", "Z I"});
    CHECK(talk.query("EXECUTE s (series 1)") == Lines{"E 26000", "Z I"});
    CHECK(talk.query("PREPARE t (INTEGER, DECIMAL(9, 2)) AS SELECT echo $2") ==
          Lines{"C PREPARE", "Z I"});
    CHECK(talk.state.prepared.back() == "SELECT echo $2; INTEGER; DECIMAL(9, 2)");
    CHECK(talk.query("PREPARE u AS PREPARE v AS SELECT types") == Lines{"E 42601", "Z I"});
}

TEST_CASE("rows are copied from the client, all or none") {
    BackendTalk talk;
    CHECK(talk.say(Says()
                       .query("COPY t (a, b) FROM STDIN")
                       .copy_data("1\t\\N\n2")
                       .copy_data("\tx\\ty\n")
                       .bare('c')) == Lines{"G", "C COPY 2", "Z I"});
    using Values = std::vector<std::optional<std::string>>;
    CHECK(talk.state.inserted == Values{"1", std::nullopt, "2", "x\ty"});
    CHECK(talk.state.prepared.back() == "COMMIT");

    CHECK(talk.say(Says()
                       .query("COPY t FROM STDIN (FORMAT csv); INSERT 1")
                       .copy_data("1,2\n1,2,3\n")
                       .copy_data("4,5\n")
                       .bare('c')) == Lines{"G", "E 22P04", "Z I"});
    CHECK(talk.state.prepared.back() == "ROLLBACK");
    CHECK(talk.say(Says().query("COPY t FROM STDIN").with_text('f', "enough")) ==
          Lines{"G", "E 57014", "Z I"});
}

TEST_CASE("each option of COPY has its effect, or is refused") {
    BackendTalk talk;
    const auto copied = [&](std::string_view options, std::string_view data) {
        talk.state.inserted.clear();
        const Lines lines = talk.say(Says()
                                         .query("COPY t (a, b) FROM STDIN " + std::string(options))
                                         .copy_data(data)
                                         .bare('c'));
        if (lines.size() > 1 && lines[1].starts_with("E")) return lines[1];
        if (talk.state.inserted.size() != 2) return lines[0];
        return '{' + talk.state.inserted[0].value_or("NULL") + "}{" +
               talk.state.inserted[1].value_or("NULL") + '}';
    };
    CHECK(copied("(FORMAT csv, HEADER MATCH)", "a,b\n1,2\n") == "{1}{2}");
    CHECK(copied("(FORMAT csv, HEADER MATCH)", "b,a\n1,2\n") == "E 22P04");
    CHECK(copied("(FORMAT csv, HEADER MATCH)", "a\n1,2\n") == "E 22P04");
    CHECK(copied("(HEADER 'match')", "a\tb\n1\t2\n") == "{1}{2}");
    CHECK(copied("(FORMAT csv, HEADER true)", "b,a\n1,2\n") == "{1}{2}");
    CHECK(copied("(FORMAT csv, HEADER OFF)", "1,2\n") == "{1}{2}");
    CHECK(copied("(FORMAT csv, HEADER maybe)", "1,2\n") == "E 42601");
    CHECK(copied("(ENCODING 'UTF-8', DELIMITER E'\\t', NULL E'\\\\N')", "1\t\\N\n") == "{1}{NULL}");
    CHECK(copied("(FREEZE ON)", "1\t2\n") == "{1}{2}");
    CHECK(copied("CSV DELIMITER AS ';' QUOTE AS '|'", "|1;|;2\n") == "{1;}{2}");
    for (const auto& [options, code] : std::vector<std::pair<std::string, std::string>>{
             {"FROM STDIN (ENCODING 'EUC_TW')", "0A000"},
             {"TO STDOUT (ENCODING 'EUC_TW')", "0A000"},
             {"TO STDOUT (FORMAT csv, HEADER MATCH)", "0A000"},
             {"TO STDOUT (QUOTE '|')", "0A000"},
             {"TO STDOUT (ESCAPE '|')", "0A000"},
             {"TO STDOUT (FORCE_QUOTE *)", "0A000"},
             {"TO STDOUT (FORMAT csv, FORCE_NULL (a))", "0A000"},
             {"FROM STDIN CSV FORCE NOT NULL missing", "42P10"},
             {"TO STDOUT (HEADER, HEADER)", "42601"},
             {"TO STDOUT (DELIMITER 'a')", "22023"},
             {"TO STDOUT (FORMAT csv, DELIMITER '\"')", "22023"},
             {"TO STDOUT (FORMAT csv, NULL ',')", "22023"},
             {"TO STDOUT (FORMAT arrow, ENCODING 'UTF8')", "22023"}}) {
        CAPTURE(options);
        CHECK(talk.query("COPY t " + options) == Lines{"E " + code, "Z I"});
    }
}

TEST_CASE("values of all types are said in text and in binary") {
    BackendTalk talk;
    const Lines text = talk.query("SELECT types");
    CHECK(text[0] ==
          "T b:16|i2:21|i4:23|i8:20|f4:700|f8:701|d:1082|t:1083|ts:1114|tz:1184|num:1700|"
          "iv:1186|u:2950|s:25|j:114|raw:17|list:1007");
    CHECK(text[1] ==
          "D t|-2|70000|5000000000|0.1|1e+300|2024-10-04|01:02:03.5|2023-11-14 22:13:20.123456|"
          "1969-12-31 23:59:59.999999+00|-12.50|1 year 2 mons 3 days 04:05:06|"
          "00112233-4455-6677-8899-aabbccddeeff|gr\xC3\xBC\xC3\x9F\tdich|{\"a\":1}|\\x00ff|"
          "{1,NULL,3}");
    const Lines binary =
        talk.say(Says().parse("", "SELECT types").bind("", "", {}, 0, 1).execute("").sync());
    CHECK(binary.size() == 6);
    CHECK(binary[2].starts_with("D \x01|"));
}

TEST_CASE("who breaks the protocol is told so") {
    BackendTalk talk;
    CHECK(talk.say(Says().with_text('B', "x").sync()) == Lines{"E 08P01", "Z I"});
    CHECK(talk.say(Says().with_text('Q', "SELECT series 1").bare('F')) ==
          Lines{"T n:20", "D 0", "C SELECT 1", "Z I", "E 0A000", "Z I"});
    CHECK(!talk.has_ended);
    CHECK(talk.say(Says().bare('!')) == Lines{"E 08P01"});
    CHECK(talk.has_ended);
}

}  // namespace
}  // namespace dlog::backend::testing
