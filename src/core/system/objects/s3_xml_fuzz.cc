// Fuzzes S3 responses: the head, the body, and every XML document type.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "base/text.h"
#include "http/client.h"
#include "objects/s3_xml.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog;
    constexpr std::size_t kBodyBytesMax = 2'000;
    std::string_view rest(reinterpret_cast<const char*>(data), size);
    http::ReplyReader reader(false, kBodyBytesMax);
    while (!reader.is_done()) {
        const std::string_view piece = rest.substr(0, 37);
        rest.remove_prefix(piece.size());
        if (!reader.feed(piece)) return 0;
    }
    const http::Reply reply = reader.take();
    if (reply.body.size() > kBodyBytesMax || reply.status < 200) std::abort();
    const auto rejection = objects::read_rejection(reply.body);
    if (rejection && !is_utf8(rejection->code + rejection->message)) std::abort();
    (void)objects::read_object_page(reply.body);
    (void)objects::read_upload_page(reply.body);
    if (objects::read_upload_id(reply.body) == "") std::abort();
    (void)objects::is_completion(reply.body);
    return 0;
}
