#include "rowstore/row_index.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

namespace dlog::duck {
namespace {

RowIndex row_index_of(const std::vector<std::string>& values) {
    std::vector<RowIndex::Entry> entries;
    for (const std::string& value : values)
        entries.push_back({.hash = static_cast<std::uint32_t>(hash_of(value)),
                           .row = static_cast<std::uint32_t>(entries.size())});
    return RowIndex(entries);
}

TEST_CASE("an index finds each row, and few others, in six bytes a row") {
    // Similar strings, like the keys of RDF triples.
    std::vector<std::string> keys;
    for (int i = 0; i < 100'000; ++i)
        keys.push_back("[\"<u" + std::to_string(i / 7) + ">\",\"" + std::to_string(i) + "\"]");
    const RowIndex index = row_index_of(keys);
    std::size_t missed = 0;
    std::size_t named = 0;
    for (std::size_t i = 0; i < keys.size(); ++i) {
        std::vector<std::int64_t> rows;
        const bool is_few = index.find(hash_of(keys[i]), 100, rows);
        if (!is_few || std::ranges::count(rows, static_cast<std::int64_t>(i)) != 1) ++missed;
        named += rows.size();
    }
    CHECK(missed == 0);
    CHECK(named < keys.size() + keys.size() / 40);
    CHECK(index.bytes() <= 6 * keys.size() + 8);
}

TEST_CASE("a value that very many rows have is not looked up") {
    const RowIndex index = row_index_of(std::vector<std::string>(100'000, "same"));
    std::vector<std::int64_t> rows;
    CHECK_FALSE(index.find(hash_of("same"), 1000, rows));
    CHECK(rows.size() == 1000);
}

TEST_CASE("an empty index finds nothing") {
    std::vector<std::int64_t> rows;
    CHECK(row_index_of({}).find(hash_of(""), 0, rows));
}

}  // namespace
}  // namespace dlog::duck
