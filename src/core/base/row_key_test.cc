#include "base/row_key.h"

#include <doctest/doctest.h>

using namespace dlog;

TEST_CASE("a key of several columns is JSON, whatever its values are") {
    std::string key;
    append_key_column(key, "7", false);
    for (const char* const number : {"7", "-0.5", "true", "1e+16", "nan", "-inf", ".5", "-.5"}) {
        append_key_column(key, number, true);
    }
    append_key_column(key, "a\"\t\x1f", false);
    CHECK(key == R"(["7",7,-0.5,true,1e+16,"nan","-inf",".5","-.5","a\"\t\u001F")");
}
