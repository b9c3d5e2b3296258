/// Test support: a partition of the fake broker. It keeps batches in memory and checks sequences as
/// Kafka does.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "protocol/messages/produce.h"
#include "record/batch.h"

namespace dlog::client::test {

using protocol::ErrorCode;

struct FakePartition {
    using RawResponse = protocol::ProduceResponse::PartitionProduceResponse;
    struct Sequences {
        ProducerEpoch epoch;
        /// First sequence, last sequence, base offset of the last five batches.
        std::deque<std::tuple<std::int32_t, std::int32_t, std::int64_t>> batches;
    };

    std::vector<Buffer> batches;
    std::int64_t next_offset = 0;
    bool has_leader = true;
    std::map<std::int64_t, Sequences> producers;

    void append(ByteView records, RawResponse& answer) {
        Buffer batch = Buffer::copy_of(records);
        const auto header = record::read_batch_header(batch.view());
        if (!header || !record::verify_crc(batch.view())) {
            answer.error_code = ErrorCode::kCorruptMessage;
            return;
        }
        if (header->has_producer() && !check_sequence(*header, answer)) return;
        record::set_base_offset(batch.mutable_view(), Offset{next_offset});
        answer.base_offset = next_offset;
        next_offset += header->last_offset_delta + 1;
        batches.push_back(std::move(batch));
    }

    /// Returns two and a half batches, beginning with the batch that contains `offset`.
    [[nodiscard]] std::vector<std::uint8_t> read(std::int64_t offset) const {
        std::vector<std::uint8_t> out;
        int count = 0;
        for (const Buffer& batch : batches) {
            const auto header = record::read_batch_header(batch.view());
            if (header->next_offset().value <= offset) continue;
            const std::size_t size = count == 2 ? batch.size() / 2 : batch.size();
            out.insert(out.end(), batch.data(), batch.data() + size);
            if (++count == 3) break;
        }
        return out;
    }

  private:
    bool check_sequence(const record::BatchHeader& header, RawResponse& answer) {
        auto& state = producers[header.producer_id.value];
        if (std::exchange(state.epoch, header.producer_epoch) != header.producer_epoch) {
            state.batches.clear();
        }
        for (const auto& [first, last, offset] : state.batches) {
            if (first == header.base_sequence && last == header.last_sequence()) {
                answer.base_offset = offset;
                return false;
            }
        }
        // An unknown producer may start with any sequence number.
        const bool is_next =
            state.batches.empty() || header.base_sequence == std::get<1>(state.batches.back()) + 1;
        if (!is_next) {
            answer.error_code = ErrorCode::kOutOfOrderSequenceNumber;
            return false;
        }
        state.batches.emplace_back(header.base_sequence, header.last_sequence(), next_offset);
        if (state.batches.size() > 5) state.batches.pop_front();
        return true;
    }
};

}  // namespace dlog::client::test
