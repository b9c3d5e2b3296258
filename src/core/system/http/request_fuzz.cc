/// Fuzzes the requests of one connection. Each must be rejected or fully parsed, and the end of a
/// body must not depend on how the input is split.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "http/body_decoder.h"
#include "http/request_head.h"

using namespace dlog::http;

namespace {

constexpr std::size_t kBytesMax = 1 << 16;

struct Outcome {
    StatusCode rejection = 0;
    bool is_done = false;
    std::size_t taken = 0;
    std::string body;
    bool operator==(const Outcome&) const = default;
};

Outcome read_body(const RequestHead& head, std::string_view bytes, std::size_t step) {
    BodyDecoder decoder(head, kBytesMax);
    Outcome outcome;
    while (outcome.taken < bytes.size() && !decoder.is_done()) {
        const auto taken = decoder.feed(bytes.substr(outcome.taken, step));
        if (!taken) return {.rejection = taken.error()};
        outcome.taken += *taken;
    }
    outcome.is_done = decoder.is_done();
    outcome.body = decoder.body();
    DLOG_ASSERT(outcome.body.size() <= kBytesMax);
    return outcome;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    std::string_view bytes(reinterpret_cast<const char*>(data), size);
    while (true) {
        const std::size_t end = bytes.find("\r\n\r\n");
        if (end == std::string_view::npos) return 0;
        const auto head = parse_request_head(bytes.substr(0, end + 4));
        if (!head) return 0;
        DLOG_ASSERT(head->path.starts_with('/'));
        bytes.remove_prefix(end + 4);
        const Outcome whole = read_body(*head, bytes, bytes.size() + 1);
        DLOG_ASSERT(whole == read_body(*head, bytes, 1));
        if (!whole.is_done) return 0;
        bytes.remove_prefix(whole.taken);
    }
}
