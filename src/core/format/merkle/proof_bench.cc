/// Measures the extra cost of a verified topic: hashing a batch's records, and appending the leaves
/// to the tree.
#include <cstdio>
#include <string>
#include <vector>

#include "base/testing_cpu_time.h"
#include "merkle/frontier.h"
#include "merkle/leaf.h"

namespace {

using namespace dlog::merkle;

constexpr int kRounds = 21;
constexpr int kRecords = 20'000;

/// Returns the nanoseconds per record, where one call processes kRecords.
template <class Call>
double record_ns(Call call) {
    return dlog::median_ns(kRounds, 1, call) / kRecords;
}

void measure_leaves(std::size_t value_bytes) {
    const std::string value(value_bytes, 'x');
    RecordFields record{.key = dlog::as_bytes("a key"), .value = dlog::as_bytes(value)};
    volatile std::uint8_t sink = 0;
    const double alone = record_ns([&] {
        for (int i = 0; i < kRecords; ++i) {
            ++record.offset;
            sink = leaf_of(record)[0];
        }
    });
    LeafHasher hasher;
    const double in_batches = record_ns([&] {
        for (int i = 0; i < kRecords; ++i) {
            ++record.offset;
            hasher.add(record);
            if (i % 500 == 0) sink = hasher.finish()[0][0];
        }
    });
    std::printf("leaf, value of %5zu B: alone %6.0f ns, in a batch %6.0f ns\n", value_bytes, alone,
                in_batches);
}

void measure_tree(int batch) {
    const std::vector<Hash> leaves(static_cast<std::size_t>(batch));
    Frontier frontier(Hashing::kBlake3);
    const double each = record_ns([&] {
        for (int done = 0; done < kRecords; done += batch) frontier.append(leaves);
    });
    std::printf("tree, %4d leaves at once: %4.0f ns a leaf\n", batch, each);
}

}  // namespace

int main() {
    for (const std::size_t bytes : {10U, 100U, 400U, 1'000U, 10'000U}) measure_leaves(bytes);
    for (const int batch : {1, 10, 100, 1'000}) measure_tree(batch);
    return 0;
}
