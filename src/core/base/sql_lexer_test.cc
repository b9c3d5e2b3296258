#include "base/sql_lexer.h"

#include <doctest/doctest.h>

#include "base/sql_literal.h"

namespace dlog {
namespace {

TEST_CASE("statements end at semicolons that belong to no string") {
    const auto statements =
        split_statements("a ';' ;; -- ;\n b $x$ ; $$ ; $x$; /* ; /* ; */ */ \"c;\" -- the end");
    REQUIRE(statements.size() == 3);
    CHECK(statements[0] == "a ';' ");
    CHECK(statements[1] == "b $x$ ; $$ ; $x$");
    CHECK(statements[2] == "\"c;\" -- the end");
    CHECK(split_statements("E'\\';' ;").size() == 1);
    CHECK(split_statements("; -- nothing\n /* at all").empty());
}

/// Lexes the whole text. Returns the delimiter of an unterminated quote or comment.
char open_in(std::string_view text) {
    SqlLexer lexer(text);
    while (lexer.next().kind != SqlToken::Kind::kEnd) {
    }
    return lexer.open();
}

TEST_CASE("a lexer knows what the text ends in") {
    for (const std::string_view whole :
         {"", "a 'b''c' \"d\" $$e$$ /* /* */ */ -- '", "$1 + $a", "E'\\''"})
        CHECK_MESSAGE(open_in(whole) == 0, whole);
    CHECK(open_in("a 'b''") == '\'');
    CHECK(open_in("E'b\\'") == '\'');
    CHECK(open_in("a \"b'") == '"');
    CHECK(open_in("$x$ $$") == '$');
    CHECK(open_in("/* /* */") == '*');
}

TEST_CASE("a line comment ends at a carriage return") {
    CHECK(split_statements("a --\r; b").size() == 2);
}

TEST_CASE("literals are decoded as in PostgreSQL 15 §4.1.2") {
    const auto decoded = [](std::string_view text) {
        return decode_literal(SqlLexer(text).next().text);
    };
    CHECK(decoded(R"('a\n''b')") == "a\\n'b");
    CHECK(decoded(R"(E'\n\\\'''\101\x41\xg\q\v')") == "\n\\''AAxgqv");
    CHECK(decoded(R"(e'\u00e9\303\251\U0001F600\ud83d\ude00')") == "éé😀😀");
    CHECK(decoded("E'\\x4' -- it's\n '1\\''") == "\0041'");
    CHECK(decoded("'a' 'b'") == "a");
    CHECK(decoded(R"(U&'\0061\+000062\\')") == "ab\\");
    CHECK(decoded(R"(u&"!0061\" UESCAPE '!')") == "a\\");
    CHECK(decoded(R"($a$\n''$a$)") == "\\n''");
    for (const std::string_view invalid :
         {R"(E'\0')", R"(E'\xff')", R"(E'\u12')", R"(E'\ud83dx\ude00')", R"(E'\ude00')",
          R"(E'\U00110000')", R"(U&'\')", "U&'a' UESCAPE '+'"})
        CHECK_MESSAGE(!decoded(invalid), invalid);
}

}  // namespace
}  // namespace dlog
