/// The bytes of records, as Kafka 4.4's own classes write them.
#include "coordination/transaction/records.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>

#include "base/testing_hex.h"

namespace dlog::coordination::transaction {
namespace {

void check_record(const Transaction& state, const char* value) {
    const LogRecord record = record_of("t", state);
    CHECK(hex(record.key.view()) == "0000000174");
    CHECK(hex(record.value.view()) == value);
    const auto decoded = decode_record(record.key.view(), record.value.view());
    REQUIRE(decoded.has_value());
    CHECK(decoded->transactional_id == "t");
    REQUIRE(decoded->state.has_value());
    CHECK(hex(record_of("t", *decoded->state).value.view()) == value);
}

TEST_CASE("the state of a transactional id has Kafka's bytes") {
    check_record({.producer = {.id = ProducerId(7), .epoch = ProducerEpoch(3)},
                  .previous_id = ProducerId(7),
                  .timeout_ms = 60'000,
                  .state = State::kOngoing,
                  .partitions = {{{"orders"}, {0, 2}}},
                  .started = Timestamp{1'700'000'000'001},
                  .updated = Timestamp{1'700'000'000'000},
                  .client_version = 2},
                 "0001000000000000000700030000ea600102076f72646572730300000000000000020000"
                 "00018bcfe568000000018bcfe56801020008000000000000000702020002");
    check_record({.producer = {.id = ProducerId(7), .epoch = ProducerEpoch(0)},
                  .next_id = ProducerId(9),
                  .timeout_ms = 60'000,
                  .updated = Timestamp{1'700'000'000'000}},
                 "0001000000000000000700000000ea6000000000018bcfe56800ffffffffffffffff0101"
                 "080000000000000009");
}

TEST_CASE("records that cannot be read are refused in words") {
    const LogRecord good =
        record_of("t", {.producer = {.id = ProducerId(7), .epoch = ProducerEpoch(0)}});
    const ByteView key = good.key.view();
    const ByteView value = good.value.view();
    CHECK(decode_record(key, value));
    CHECK(!decode_record(key, record_of("t", {.producer = {.id = ProducerId(-2)}}).value.view()));
    CHECK(!decode_record({}, value));
    CHECK(!decode_record(key.first(3), value));
    CHECK(!decode_record(key, value.first(value.size() - 1)));
    Buffer other_state = Buffer::copy_of(value);
    constexpr std::size_t kStatusAt = 2 + 8 + 2 + 4;
    other_state.mutable_data()[kStatusAt] = 8;
    CHECK(!decode_record(key, other_state.view()));
    const auto gone = decode_record(tombstone_of("t").key.view(), std::nullopt);
    REQUIRE(gone.has_value());
    CHECK(!gone->state.has_value());
}

}  // namespace
}  // namespace dlog::coordination::transaction
