#include "federation/chain/encoding.h"

#include "base/assert.h"

namespace dlog::chain {

void Encoder::put_sized(ByteView value) {
    DLOG_ASSERT(value.size() <= UINT32_MAX, value.size());
    put(static_cast<std::uint32_t>(value.size()));
    std::ranges::copy(value, extend(value.size()));
}

std::uint8_t* Encoder::extend(std::size_t size) {
    constexpr std::size_t kSpareBytes = 256;
    if (bytes_.size() - size_ < size) {
        Buffer larger = Buffer::allocate(2 * size_ + size + kSpareBytes);
        std::ranges::copy(bytes_.view().first(size_), larger.mutable_data());
        bytes_ = std::move(larger);
    }
    return bytes_.mutable_data() + std::exchange(size_, size_ + size);
}

void Decoder::get(bool& value) {
    std::uint8_t byte = 0;
    get(byte);
    is_valid_ = is_valid_ && byte <= 1;
    value = byte == 1;
}

void Decoder::get(std::string& value) {
    value = as_text(take_sized());
}

void Decoder::get(Buffer& value) {
    const ByteView bytes = take_sized();
    value = bytes.empty() ? Buffer() : bytes_.slice_of(bytes);
}

ByteView Decoder::take(std::size_t size) {
    is_valid_ = is_valid_ && size <= bytes_.size() - position_;
    if (!is_valid_) return {};
    return bytes_.view().subspan(std::exchange(position_, position_ + size), size);
}

ByteView Decoder::take_sized() {
    std::uint32_t size = 0;
    get(size);
    return take(size);
}

std::size_t Decoder::get_count() {
    std::uint32_t count = 0;
    get(count);
    is_valid_ = is_valid_ && count <= elements_left_;
    if (!is_valid_) return 0;
    elements_left_ -= count;
    return count;
}

}  // namespace dlog::chain
