#include "wire/messages.h"

#include <doctest/doctest.h>

#include "base/buffer.h"
#include "base/bytes.h"
#include "wire/testing_client.h"

namespace dlog::wire {
namespace {

using testing::Says;

TEST_CASE("whole messages are told from one that is still coming") {
    const Buffer both = Says().query("SELECT 1").sync().take();
    const std::size_t first = both.size() - kHeadBytes;
    CHECK(whole_messages(both.view()).size() == both.size());
    CHECK(whole_messages(both.view().first(both.size() - 1)).size() == first);
    CHECK(whole_messages(both.view().first(first)).size() == first);
    CHECK(whole_messages(both.view().first(first - 1)).empty());
    CHECK(whole_messages({}).empty());
}

TEST_CASE("nothing behind a refused message is held back") {
    const Buffer bytes = Says().sync().bare('!').take();
    const ByteView cut = bytes.view().first(bytes.size() - 1);
    CHECK(whole_messages(cut).size() == cut.size());
}

}  // namespace
}  // namespace dlog::wire
