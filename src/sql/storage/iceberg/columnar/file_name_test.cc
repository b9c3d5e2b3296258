#include "iceberg/columnar/file_name.h"

#include <doctest/doctest.h>

namespace dlog::columnar {
namespace {

TEST_CASE("a name reads back as it was written") {
    FileName name{.topic_id = "a-b_9",
                  .partition = 3,
                  .offsets = {10, 20},
                  .epoch = 4,
                  .columns = 0xab,
                  .checksum = 0xffffffff};
    CHECK(name.text() == "a-b_9.3.10-20.4.000000ab.ffffffff.parquet");
    CHECK(parse_file_name(name.text()) == name);
    name.clustering = 0xcd;
    CHECK(name.text() == "a-b_9.3.10-20.4.000000ab-000000cd.ffffffff.parquet");
    CHECK(parse_file_name(name.text()) == name);
    name.sorted_by = 77;
    CHECK(parse_file_name(name.text()) == name);
}

TEST_CASE("no other text is a name") {
    for (const char* const text :
         {"", ".", "t.parquet", "t.0.1-2.0.00000000.00000000.parquet~",
          "t.0.2-2.0.00000000.00000000.parquet", "t.00.1-2.0.00000000.00000000.parquet",
          "t.0.1-2.-1.00000000.00000000.parquet", "a/t.0.1-2.0.00000000.00000000.parquet",
          "t.0.1-2.0.0.0.parquet", "t.0.1-99999999999999999999.0.00000000.00000000.parquet",
          "t.0.1-2.0.00000000.00000000.by-0.sorted"})
        CHECK_MESSAGE(!parse_file_name(text), text);
}

}  // namespace
}  // namespace dlog::columnar
