#include "wire/output.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace dlog::wire {

namespace {
constexpr std::size_t kLeastBytes = 1 << 10;
}

Buffer Output::take() {
    DLOG_ASSERT(length_at_ == kNone);
    Buffer all = std::exchange(buffer_, {}).slice(0, size_);
    size_ = 0;
    return all;
}

void Output::bytes(ByteView bytes) {
    if (bytes.empty()) return;
    std::memcpy(room(bytes.size()), bytes.data(), bytes.size());
    size_ += bytes.size();
}

void Output::c_string(std::string_view text) {
    this->text(text.substr(0, text.find('\0')));
    byte(0);
}

void Output::grow(std::size_t count) {
    Buffer larger = Buffer::allocate(std::max({kLeastBytes, buffer_.size() * 2, size_ + count}));
    if (size_ > 0) std::memcpy(larger.mutable_data(), buffer_.data(), size_);
    buffer_ = std::move(larger);
}

}  // namespace dlog::wire
