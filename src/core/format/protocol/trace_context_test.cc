#include "protocol/trace_context.h"

#include <doctest/doctest.h>

#include <string>

#include "protocol/frame.h"

namespace dlog::protocol {
namespace {

const std::string kText = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
constexpr TraceContext kContext{0x4bf92f3577b34da6, 0xa3ce929d0e0e4736, 0x00f067aa0ba902b7};

std::string with(std::size_t at, const std::string& text) {
    return std::string(kText).replace(at, text.size(), text);
}

TEST_CASE("a traceparent counts if it is well formed and sampled (Trace Context §3.2)") {
    CHECK(parse_traceparent(kText) == kContext);
    CHECK(traceparent_text(kContext) == kText);
    CHECK(parse_traceparent(with(53, "03")) == kContext);
    CHECK(parse_traceparent(with(0, "01") + "-more") == kContext);
    for (const std::string& text :
         {std::string(), kText.substr(0, 54), kText + "-more", with(0, "01") + "more",
          with(0, "ff"), with(53, "00"), with(53, "02"), with(4, "B"), with(35, "0"),
          with(3, std::string(32, '0')), with(36, std::string(16, '0'))}) {
        CHECK_MESSAGE(!parse_traceparent(text), text);
    }
}

TEST_CASE("a header with a context is an ordinary header to a reader that does not look for it") {
    for (const std::int16_t version : {std::int16_t{8}, std::int16_t{9}}) {
        Writer writer;
        encode_traced_header(writer, ApiKey::kProduce, version, 7, "me", kContext);
        Reader reader(writer.view());
        const auto header = decode_request_header(reader);
        REQUIRE(header.has_value());
        CHECK(header->correlation_id == 7);
        CHECK(reader.remaining() == 0);
        const ByteView tags = writer.view().subspan(12);
        CHECK(find_trace_context(tags) == (version == 9 ? std::optional(kContext) : std::nullopt));
        for (std::size_t size = 0; size < tags.size(); ++size) {
            CHECK(!find_trace_context(tags.first(size)));
        }
    }
}

}  // namespace
}  // namespace dlog::protocol
