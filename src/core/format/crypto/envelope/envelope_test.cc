#include <doctest/doctest.h>

#include "base/random.h"
#include "crypto/envelope/key_file.h"
#include "crypto/envelope/sectors.h"

namespace dlog::envelope {
namespace {

DataKeys two_keys() {
    DataKeys keys;
    keys.add({.id = 7, .created_at = Timestamp{2}, .secret = {2}});
    keys.add({.id = 9, .created_at = Timestamp{1}, .secret = {1}});
    return keys;
}

TEST_CASE("the size of the plaintext follows from the stored size") {
    for (std::uint64_t size = 0; size < 3 * kSectorBytes; ++size)
        REQUIRE(plain_size(stored_size(size)) == size);
    CHECK(plain_size(kSectorBytes + Header::kBytes - 1) == kPayloadBytes);
}

TEST_CASE("sectors decrypt from any position, also where the counter carries into the nonce") {
    const DataKeys keys = two_keys();
    Random random(1);
    const auto plain = random_bytes<1500>(random);
    Header header = keys.new_header(random);
    CHECK(header.key_id() == 7);
    std::fill(header.bytes.begin() + 12, header.bytes.end(), 0xff);
    const std::uint64_t start = (std::uint64_t{16} << 32) / kPayloadBytes * kPayloadBytes;
    const ByteView parts[] = {ByteView(plain).first(3), ByteView(plain).subspan(3)};
    const Buffer stored = encrypt_sectors(keys, header, start, parts);
    for (std::size_t at = 0; at < plain.size(); ++at) {
        std::vector<std::uint8_t> found(plain.size());
        const ByteView rest = stored.view().subspan(sector_start(at));
        found.resize(decrypt_sectors(keys, rest, start + at, found).value());
        REQUIRE(as_text(found) == as_text(plain).substr(at));
    }
    std::uint8_t byte = 0;
    Buffer flipped = Buffer::copy_of(stored.view());
    flipped.mutable_data()[2] ^= 4;
    CHECK(decrypt_sectors(keys, flipped.view(), start, {&byte, 1}) == 1);
    CHECK(byte == plain[0]);
    CHECK_FALSE(decrypt_sectors(DataKeys(), stored.view(), start, {&byte, 1}));
}

TEST_CASE("a key file opens only with its secret, and no changed or truncated one parses") {
    KeyFile file{.master = "file:a b", .wrapped = "xyz"};
    file.seal(two_keys(), {5});
    const std::string text = file.text();
    CHECK(KeyFile::parse(text).value().open({5}).value().encode() == two_keys().encode());
    CHECK_FALSE(file.open({6}));
    for (std::size_t at = 0; at < text.size(); ++at) {
        std::string changed = text;
        changed[at] ^= 1;
        CHECK_FALSE(KeyFile::parse(changed));
        CHECK_FALSE(KeyFile::parse(text.substr(0, at)));
    }
}

}  // namespace
}  // namespace dlog::envelope
