/// Compares the cost of validating a full batch of small records with the cost of its CRC alone.
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "base/testing_cpu_time.h"
#include "codec/crc32c.h"
#include "record/builder.h"
#include "record/validate.h"

namespace {

using dlog::Buffer;
using dlog::ByteView;
using dlog::record::Compression;

constexpr std::size_t kValueBytes = 100;
constexpr std::size_t kBatchBytes = 1'000'000;
constexpr int kRounds = 21;

/// Values that compress about as logs do: words from a small vocabulary.
Buffer make_batch(Compression compression, std::size_t batch_bytes, std::int32_t& record_count) {
    static constexpr const char* kWords[] = {
        "error ", "disk ", "GET /index ", "user=", "4711 ", "ok ", "latency_ms=", "17.25 "};
    dlog::record::BatchBuilder builder({.compression = compression});
    std::uint64_t state = 1;
    std::string value;
    while (builder.size_bytes() < batch_bytes) {
        value.clear();
        while (value.size() < kValueBytes) {
            state = dlog::mix_bits(state + 1);
            value += kWords[state % 8];
            value += static_cast<char>('a' + (state >> 32) % 26);
        }
        value.resize(kValueBytes);
        builder.append(dlog::Timestamp{1'700'000'000'000 + builder.record_count() / 100},
                       std::nullopt, dlog::as_bytes(value));
    }
    record_count = builder.record_count();
    return builder.build().value();
}

/// `bytes` is the input size of one call, and is used to make all rounds about equally long.
template <class Call>
double call_ns(std::size_t bytes, Call call) {
    return dlog::median_ns(kRounds, static_cast<int>(1 + 10'000'000 / bytes), call);
}

void measure(Compression compression, std::size_t batch_bytes) {
    std::int32_t count = 0;
    const Buffer batch = make_batch(compression, batch_bytes, count);
    const ByteView bytes = batch.view();
    const dlog::record::ProduceLimits limits{.batch_bytes_max = 2'000'000};
    dlog::codec::Decompressor decompressor;

    volatile std::uint32_t sink = 0;
    const double crc_ns =
        call_ns(bytes.size(), [&] { sink = dlog::codec::crc32c(bytes.subspan(21)); });
    const double header_ns =
        call_ns(1000, [&] { sink = dlog::record::read_batch_header(bytes)->crc; });
    const double whole_ns = call_ns(bytes.size(), [&] {
        const auto checked = dlog::record::validate_for_produce(bytes, limits, decompressor);
        if (!checked || checked->header.record_count != count) std::abort();
    });
    std::vector<std::uint8_t> out;
    double codec_ns = 0;
    if (compression != Compression::kNone) {
        codec_ns = call_ns(bytes.size(), [&] {
            if (!dlog::codec::decompress_all(decompressor, compression,
                                             bytes.subspan(dlog::record::kBatchHeaderSize),
                                             std::size_t{1} << 24, out)) {
                std::abort();
            }
        });
    }
    std::printf(
        "%-7s %8zu B %6d records  header %4.1f ns  crc %8.0f ns  decompress %9.0f ns  "
        "validate %9.0f ns  = %5.2f ns a record, walk %5.2f ns a record\n",
        compression_name(compression).data(), bytes.size(), count, header_ns, crc_ns, codec_ns,
        whole_ns, whole_ns / count, (whole_ns - crc_ns - codec_ns) / count);
}

}  // namespace

int main() {
    std::printf("values of %zu B, medians of %d rounds\n", kValueBytes, kRounds);
    for (int id = 0; id < dlog::codec::kCompressionCount; ++id) {
        measure(static_cast<Compression>(id), 16'000);
        measure(static_cast<Compression>(id), kBatchBytes);
    }
    return 0;
}
