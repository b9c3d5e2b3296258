#include "cli/shell/statement_reader.h"

#include <doctest/doctest.h>

namespace dlog::shell {
namespace {

TEST_CASE("a statement ends with a semicolon outside of quotes and comments") {
    StatementReader reader;
    reader.add_line("SELECT ';', \"a;b\" -- not; here");
    CHECK_FALSE(reader.next().has_value());
    CHECK(reader.state() == '-');
    reader.add_line("/* nor; /* there; */ ; */ FROM t; SELECT 2");
    CHECK(reader.next() == "SELECT ';', \"a;b\" -- not; here\n/* nor; /* there; */ ; */ FROM t;");
    CHECK_FALSE(reader.next().has_value());
    CHECK(reader.rest() == "SELECT 2");
    reader.add_line(";");
    CHECK(reader.next() == "SELECT 2\n;");
    CHECK(reader.rest().empty());
}

TEST_CASE("a quote may go on over lines") {
    StatementReader reader;
    reader.add_line("SELECT 'it''s;");
    CHECK_FALSE(reader.next().has_value());
    CHECK(reader.state() == '\'');
    reader.add_line("done';");
    CHECK(reader.next() == "SELECT 'it''s;\ndone';");
    reader.add_line("SELECT E'it\\'s;");
    CHECK_FALSE(reader.next().has_value());
    CHECK(reader.state() == '\'');
    reader.add_line("done'; SELECT 2;");
    CHECK(reader.next() == "SELECT E'it\\'s;\ndone';");
    CHECK(reader.next() == "SELECT 2;");

    reader.add_line("FROM cypher($$MATCH (a); $x$ $$ , $q$ ; $$ $q$);");
    CHECK(reader.next() == "FROM cypher($$MATCH (a); $x$ $$ , $q$ ; $$ $q$);");
    reader.add_line("SELECT $1; /* open");
    CHECK(reader.next() == "SELECT $1;");
    CHECK_FALSE(reader.next().has_value());
    CHECK(reader.state() == '*');
    reader.clear();
    CHECK(reader.state() == '-');
}

}  // namespace
}  // namespace dlog::shell
