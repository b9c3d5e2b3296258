/// Replays arbitrary records and requests on one registry. Each line of the input is
/// `KEY<tab>VALUE` or `METHOD<tab>PATH<tab>BODY`.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/split.h"
#include "registry/confluent/decide.h"

namespace {

using namespace dlog::confluent;

void run(State& state, const Request& request) {
    const Authorizer may = [](auto...) { return true; };
    Analyses analyses;
    auto decision = decide(state, request, may, analyses);
    while (!decision && decision.error().code == Code::kPending) {
        for (const Query& query : analyses.take_missing()) {
            DLOG_ASSERT(decode_query(encode_query(query)).has_value());
            const std::string& text = query.source.schema->text;
            analyses.add(query, std::make_shared<Analysis>(Analysis{{}, text, text}));
        }
        decision = decide(state, request, may, analyses);
    }
    if (!decision) return;
    for (const Record& record : decision->records) {
        const EncodedRecord encoded = encode_record(record);
        const auto decoded = decode_record(encoded.key, encoded.value);
        DLOG_ASSERT(decoded && state.apply(*decoded), encoded.key);
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view input = dlog::as_text(dlog::ByteView(data, size));
    static_cast<void>(decode_analysis(input));
    State state;
    for (const std::string_view line : dlog::split_at(input, '\n')) {
        const auto fields = dlog::split_at(line, '\t');
        if (fields.size() == 2) {
            const auto value = fields[1].empty() ? std::nullopt : std::optional(fields[1]);
            if (const auto record = decode_record(fields[0], value)) state.apply(*record);
        } else if (fields.size() == 3) {
            const auto path = dlog::split_at(fields[1], '/');
            const Parameters flags = {{size % 2 == 0 ? "permanent" : "deleted", "true"}};
            const auto request =
                parse_request(fields[0], {path.begin(), path.end()}, flags, fields[2]);
            if (request) run(state, *request);
        }
    }
    return 0;
}
