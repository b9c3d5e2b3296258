#include "iceberg/columnar/orphan_files.h"

#include <doctest/doctest.h>

#include "iceberg/columnar/file_name.h"

namespace dlog::columnar {
namespace {

using Names = std::vector<std::string>;

std::string file(std::string topic, std::int32_t partition, OffsetSpan offsets) {
    return FileName{.topic_id = std::move(topic), .partition = partition, .offsets = offsets}
        .text();
}

TEST_CASE("all files of a topic that may have none are left over") {
    const Names gone{file("ab", 0, {0, 10}), "ab.metadata.json", "no topic", ".", ""};
    CHECK(find_orphans(gone, {{"a", {}}}) == gone);
    CHECK(find_orphans(Names{file("a", 0, {0, 10}), "a.metadata.json"}, {{"a", {}}}).empty());
}

TEST_CASE("an unfinished file is left over") {
    const Names unfinished{file("a", 0, {0, 10}) + kUnfinishedMark};
    CHECK(find_orphans(unfinished, {{"a", {0}}}) == unfinished);
}

TEST_CASE("a file with a dropped record goes, and takes along its topic's files of other kinds") {
    const Names names{"a.metadata.json",     file("a", 0, {0, 10}), file("a", 0, {10, 20}),
                      file("a", 1, {0, 10}), file("a", 9, {0, 10}), "b.metadata.json",
                      file("b", 0, {10, 20})};
    CHECK(find_orphans(names, {{"a", {1, 0}}, {"b", {10}}}) == Names{names[1], names[0]});
}

}  // namespace
}  // namespace dlog::columnar
