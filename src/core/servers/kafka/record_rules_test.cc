#include "kafka/record_rules.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "record/builder.h"

namespace dlog::kafka {
namespace {

using protocol::ErrorCode;
using PartitionAnswer = protocol::ProduceResponse::PartitionProduceResponse;

constexpr Timestamp kNow{1'700'000'000'000};

/// Returns the response to a client's batch, which has no error if the rules allow it.
PartitionAnswer judge(const metadata::TopicConfig& config, const Buffer& batch) {
    const RecordRules rules(config, kNow);
    codec::Decompressor decompressor;
    const auto checked = record::validate_for_produce(batch.view(), {}, decompressor);
    REQUIRE(checked);
    PartitionAnswer answer;
    if (!rules.are_kept_by(*checked)) {
        reject_records(rules, batch.view(), {}, decompressor, answer);
    }
    return answer;
}

std::vector<std::int32_t> wrong_records(const PartitionAnswer& answer) {
    std::vector<std::int32_t> indexes;
    for (const auto& error : answer.record_errors) {
        indexes.push_back(error.batch_index);
        CHECK(error.batch_index_error_message.has_value());
    }
    return indexes;
}

TEST_CASE("of a refused batch the wrong records are named, and no others (KIP-467)") {
    metadata::TopicConfig config;
    for (const auto codec : {codec::Compression::kNone, codec::Compression::kZstd}) {
        record::BatchBuilder builder({.compression = codec});
        for (int i = 0; i < 10; ++i) {
            const auto key = i == 1 ? std::optional<ByteView>() : as_bytes("key");
            const Timestamp timestamp{i == 3 ? kNow.ms + 7'200'000 : kNow.ms};
            builder.append(timestamp, key, as_bytes(std::string(50, static_cast<char>('a' + i))));
        }
        const Buffer batch = builder.build().value();
        config.message_timestamp_after_max_ms = 3'600'000;
        config.cleanup_compact = true;
        const PartitionAnswer both = judge(config, batch);
        CHECK(both.error_code == ErrorCode::kInvalidTimestamp);
        CHECK(both.base_offset == -1);
        CHECK(wrong_records(both) == std::vector<std::int32_t>{1, 3});

        config.message_timestamp_after_max_ms = INT64_MAX;
        const PartitionAnswer keys = judge(config, batch);
        CHECK(keys.error_code == ErrorCode::kInvalidRecord);
        CHECK(wrong_records(keys) == std::vector<std::int32_t>{1});

        config.cleanup_compact = false;
        CHECK(judge(config, batch).error_code == ErrorCode::kNone);
    }
}

TEST_CASE("a small batch with very many wrong records names none: all are taken for wrong") {
    metadata::TopicConfig config;
    config.cleanup_compact = true;
    record::BatchBuilder builder({.compression = codec::Compression::kZstd});
    for (int i = 0; i < 100'000; ++i) builder.append(kNow, std::nullopt, std::nullopt);
    const PartitionAnswer answer = judge(config, builder.build().value());
    CHECK(answer.error_code == ErrorCode::kInvalidRecord);
    CHECK(answer.record_errors.empty());
    CHECK(answer.error_message.value_or("").contains("100000"));
}

}  // namespace
}  // namespace dlog::kafka
