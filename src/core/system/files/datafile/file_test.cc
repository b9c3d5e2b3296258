#include "files/datafile/file.h"

#include <doctest/doctest.h>
#include <fcntl.h>

#include <algorithm>
#include <filesystem>
#include <vector>

#include "base/random.h"

namespace dlog::datafile {
namespace {

TEST_CASE("an encrypted file behaves like an array under random writes and truncations") {
    const auto keys = std::make_shared<envelope::DataKeys>();
    keys->add({.id = 1, .created_at = {}, .secret = {1}});
    set_keys(keys);
    File file(std::filesystem::temp_directory_path(), O_RDWR | O_TMPFILE);
    std::vector<std::uint8_t> model;
    Random random(1);
    for (int i = 0; i < 500; ++i) {
        const std::size_t at = random.below(model.size() + 700);
        if (random.chance(1, 5)) {
            REQUIRE(file.truncate(at));
            model.resize(at);
        }
        std::vector<std::uint8_t> bytes(1 + random.below(i % 50 == 0 ? 300'000 : 1200));
        fill_random(bytes, random);
        REQUIRE(file.write(at, bytes));
        model.resize(std::max(model.size(), at + bytes.size()));
        std::ranges::copy(bytes, &model[at]);
        REQUIRE(file.size() == model.size());
        REQUIRE(std::ranges::equal(ByteView(file.map(model.size()).get(), model.size()), model));
    }
    set_keys(nullptr);
    CHECK_FALSE(std::ranges::equal(ByteView(file.map(model.size()).get(), model.size()), model));
}

}  // namespace
}  // namespace dlog::datafile
