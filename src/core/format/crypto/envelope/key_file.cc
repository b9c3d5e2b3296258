#include "crypto/envelope/key_file.h"

#include <array>

#include "base/assert.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "base/split.h"
#include "codec/crc32c.h"
#include "crypto/digest/base64.h"
#include "crypto/digest/cipher.h"

namespace dlog::envelope {

namespace {

constexpr std::array<std::uint8_t, digest::Cipher::kNonceBytes> kZeroNonce{};

}  // namespace

digest::Bytes seal_once(const Secret& secret, ByteView plain) {
    digest::Bytes sealed(plain.size() + digest::Cipher::kTagBytes);
    digest::Cipher().seal({.key = secret, .nonce = kZeroNonce, .head = {}}, plain, sealed);
    return sealed;
}

std::optional<digest::Bytes> open_once(const Secret& secret, ByteView sealed) {
    if (sealed.size() < digest::Cipher::kTagBytes) return std::nullopt;
    digest::Bytes plain(sealed.size() - digest::Cipher::kTagBytes);
    if (!digest::Cipher().open({.key = secret, .nonce = kZeroNonce, .head = {}}, sealed, plain))
        return std::nullopt;
    return plain;
}

void KeyFile::seal(const DataKeys& keys, const Secret& secret) {
    ids.clear();
    for (const DataKey& key : keys.all()) ids.push_back(key.id);
    sealed = seal_once(secret, as_bytes(keys.encode()));
}

std::optional<DataKeys> KeyFile::open(const Secret& secret) const {
    const auto plain = open_once(secret, sealed);
    return plain ? DataKeys::decode(*plain) : std::nullopt;
}

std::string KeyFile::text() const {
    DLOG_ASSERT(!master.contains('\n') && !wrapped.contains('\n'));
    std::string text = "dlog keys 1\nmaster " + master + "\nwrapped " + wrapped + "\nids";
    for (const std::uint32_t id : ids) text += ' ' + hex(id, 8);
    text += "\nsealed " + digest::to_base64(sealed) + '\n';
    return text + "crc32c " + hex(codec::crc32c(as_bytes(text)), 8) + '\n';
}

std::optional<KeyFile> KeyFile::parse(std::string_view text) {
    std::vector<std::string_view> values = split_at(text, '\n');
    if (values.size() != 7) return std::nullopt;
    for (std::string_view& line : values) line.remove_prefix(line.find(' ') + 1);
    KeyFile file{.master = std::string(values[1]),
                 .wrapped = std::string(values[2]),
                 .sealed = digest::from_base64(values[4]).value_or(digest::Bytes())};
    for (const std::string_view id : split_at(values[3], ' '))
        file.ids.push_back(parse_as<std::uint32_t>(id, 16).value_or(0));
    // The format is canonical, so this checks the labels, the version and the checksum.
    if (file.text() != text) return std::nullopt;
    return file;
}

}  // namespace dlog::envelope
