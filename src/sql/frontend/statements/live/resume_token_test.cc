#include "statements/live/resume_token.h"

#include <doctest/doctest.h>

#include "base/hex.h"

namespace dlog::live {
namespace {

ResumeToken sample_token() {
    ResumeToken token{.query = UINT64_MAX,
                      .columns = 2,
                      .checksum = RowChecksum::of("key", "value"),
                      .newest = 1'700'000'000'000'000,
                      .closed = -5};
    token.counts.add({.from = 10, .to = 20, .count = 3});
    const contract::OffsetRange cut{
        .first = 3, .end = 900, .epoch = 4, .excluded = {{7, 1000}}, .compacted_end = 5};
    token.inputs = {{.topic = 9, .cuts = {cut, {}}}};
    return token;
}

TEST_CASE("a token keeps its cuts and times") {
    const std::string text = token_text(sample_token());
    const ResumeToken token = parse_token(text).value();
    CHECK(token_text(token) == text);
    CHECK(token.closed == -5);
    CHECK(token.frozen == kNoTime);
    CHECK(token.inputs.at(0).cuts.at(0).excluded.first_of(1000) == 7);
    CHECK(token.inputs.at(0).cuts.at(1).epoch == contract::kNoEpoch);
}

TEST_CASE("a truncated or altered token is rejected") {
    const std::string text = token_text(sample_token());
    for (std::size_t i = 0; i < text.size(); ++i) {
        std::string altered = text;
        altered[i] ^= 1;
        CHECK_FALSE(parse_token(altered));
        const std::string body = text.substr(0, i);
        CHECK_FALSE(parse_token(body));
        if (i + 16 != text.size()) CHECK_FALSE(parse_token(body + hex(fingerprint_of(body), 16)));
    }
}

TEST_CASE("a token with an impossible cut is rejected") {
    for (const contract::OffsetRange& cut : std::vector<contract::OffsetRange>{
             {.first = -1, .end = 1},
             {.first = 2, .end = 1},
             {.end = INT64_MAX},
             {.end = 0, .excluded = {{0, 1}}},
             {.end = 5, .excluded = {{5, 1}}},
             {.end = 5, .excluded = {{1, contract::kNoTransaction}}}})
        CHECK_FALSE(parse_token(token_text({.inputs = {{.cuts = {cut}}}})));
}

TEST_CASE("a token for 10,000 large partitions is far below the limit") {
    const contract::OffsetRange cut{.first = 900'000'000, .end = 1'000'000'000, .epoch = 20};
    const std::string text = token_text({.inputs = {{.cuts = std::vector(10'000, cut)}}});
    CHECK(text.size() < 160'000);
    CHECK(parse_token(text));
}

TEST_CASE("a reader cannot continue if its unread or its read records are gone") {
    const contract::OffsetRange read{.first = 2, .end = 10, .excluded = {{6, 1}}};
    CHECK(find_loss(read, {.first = 6, .end = 12, .compacted_end = 6}) == InputLoss::kNone);
    CHECK(find_loss(read, {.first = 7, .end = 12}) == InputLoss::kDeleted);
    CHECK(find_loss(read, {.end = 12, .compacted_end = 7}) == InputLoss::kCompacted);
    CHECK(find_loss(read, {.end = 9}) == InputLoss::kRewound);
    CHECK(find_loss(read, {.end = 12, .excluded = {{8, 2}}}) == InputLoss::kRewound);
}

}  // namespace
}  // namespace dlog::live
