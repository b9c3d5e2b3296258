#include "schema/external.h"

#include <doctest/doctest.h>

namespace dlog::schema {
namespace {

ObjectUrl lake_url(const std::string& key) {
    return parse_object_url("s3://lake/" + key).value();
}

TEST_CASE("a URL is split into its bucket, its literal key and its parameters") {
    const ObjectUrl url = lake_url("a b/%2e%2e/*.csv?endpoint=http://h:9/x&region=r");
    CHECK(url.text() == "s3://lake/a b/%2e%2e/*.csv");
    CHECK(url.prefix() == "a b/%2e%2e/");
    CHECK(url.parameters == "endpoint=http://h:9/x&region=r");
    CHECK(parse_object_url("gs://lake")->is_directory());
    CHECK(parse_object_url("file:///srv/a")->text() == "file:///srv/a");
}

TEST_CASE("a URL that a store might resolve elsewhere is rejected") {
    for (const char* text : {"s3://lake/raw/../x",
                             "s3://lake/raw/./x",
                             "s3://lake/raw/..",
                             "s3://lake/raw/.../x",
                             "s3://lake//",
                             "s3://lake/raw//x",
                             "az://lake/raw/..\\x",
                             "s3://lake/a\nb",
                             "s3://lake/\xff",
                             "s3://key:secret@lake/",
                             "s3://.../x",
                             "s3:///x",
                             "http://lake/x",
                             "file://host/x",
                             "file://",
                             "file:///x?region=r",
                             "s3://lake/a?.csv",
                             "s3://lake/a?",
                             "s3://lake/?secret=x",
                             "s3://lake/?endpoint=http://u:p@h",
                             "s3://lake/[a/]",
                             "/etc"}) {
        CHECK_MESSAGE(!parse_object_url(text), std::string(text));
    }
}

TEST_CASE("a location contains only what is beneath it, whatever the wildcards match") {
    const ObjectUrl raw = lake_url("raw/");
    CHECK(raw.contains(raw));
    CHECK(raw.contains(lake_url("raw/**/x")));
    for (const char* key : {"raw", "raw-secret/", "raw*/x", "ra[w]/x", "**/raw/x", "RAW/x"})
        CHECK_MESSAGE(!raw.contains(lake_url(key)), std::string(key));
    CHECK_FALSE(raw.contains(*parse_object_url("s3://lake2/raw/x")));
    CHECK_FALSE(raw.contains(*parse_object_url("gs://lake/raw/x")));
}

TEST_CASE("a URL selects one key, the matches of a glob, or the data files of a directory") {
    const struct {
        std::string pattern;
        std::string key;
        bool is_selected;
    } cases[] = {{"a/b", "a/b", true},
                 {"a/b", "a/bc", false},
                 {"a/b", "a/b/c", false},
                 {"a/*.csv", "a/x.csv.csv", true},
                 {"a/*.csv", "a/b/x.csv", false},
                 {"a/*.csv", "a/b/", false},
                 {"a/*/x", "a/b/", true},
                 {"a/**/x*", "a/x", true},
                 {"a/**/x*", "a/x/b/xy", true},
                 {"a/**/x*", "a/x/b", false},
                 {"a/**", "a", false},
                 {"a/**", "a/_b/c", true},
                 {"[0-9a][!x]", "7é", true},
                 {"[0-9a][!x]", "ax", false},
                 {"a/", "a/b/c", true},
                 {"a/", "a", false},
                 {"a/", "ab/c", false},
                 {"a/", "a/_SUCCESS", false},
                 {"a/", "a/_temporary/", false},
                 {"a/", "a/.b/c", false},
                 {"_a/", "_a/_k=1/c", true},
                 {"y=*/", "y=1/b/c", true},
                 {"", "c", true}};
    for (const auto& [pattern, key, is_selected] : cases)
        CHECK_MESSAGE(lake_url(pattern).selects(key) == is_selected, (pattern + " and " + key));
}

TEST_CASE("a definition survives its text, and an invalid one is rejected") {
    const External table{.url = "s3://lake/a/", .format = "csv", .options = {{"delimiter", "\t"}}};
    CHECK(parse_external(external_text(table)) == table);
    for (const char* text :
         {"", "[]", R"({"kind":"table","url":"s3://lake/a"})",
          R"({"kind":"location","url":"s3://lake/raw"})",
          R"({"kind":"location","url":"s3://lake/r*/"})",
          R"({"kind":"location","url":"s3://lake/","key":"x"})",
          R"({"kind":"table","url":"s3://lake/","format":"csv","options":{"a":1}})"}) {
        CHECK_MESSAGE(!parse_external(text), std::string(text));
    }
}

}  // namespace
}  // namespace dlog::schema
