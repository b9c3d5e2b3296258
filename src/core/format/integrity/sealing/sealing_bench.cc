/// Measures the CPU cost of encrypted values: encrypting and decrypting a batch, deriving a new
/// key, and destroying one.
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>

#include "base/testing_cpu_time.h"
#include "integrity/sealing/sealer.h"
#include "record/builder.h"

namespace {

using namespace dlog;
using sealing::Keyring;
using sealing::Sealer;

constexpr int kRecords = 1'000;
constexpr int kRounds = 21;

/// Records of 200 bytes, each with another key from `first` on.
Buffer batch_from(int first, int keys) {
    record::BatchBuilder builder({});
    const std::string value(200, 'v');
    for (int i = 0; i < kRecords; ++i) {
        const std::string key = "user-" + std::to_string(first + i % keys);
        builder.append(Timestamp{1}, as_bytes(key), as_bytes(value));
    }
    return builder.build().value();
}

void measure(const char* name, const Keyring& keyring, int keys) {
    record::ReaderScratch scratch;
    Sealer sealer(std::make_shared<const Keyring>(keyring));
    Buffer sealed;
    const int step = keys == kRecords ? kRecords : 0;
    const double seal_ns = median_ns(kRounds, 1, [&](int round) {
        sealed = sealer.seal(batch_from(round * step, keys).view(), {}, scratch).value();
    });
    const double build_ns =
        median_ns(kRounds, 1, [&](int round) { (void)batch_from(round * step, keys); });
    const double open_ns = median_ns(kRounds, 1, [&](int /*round*/) {
        if (!sealer.open(sealed.view(), scratch)) std::abort();
    });
    std::printf("%-28s encrypt %6.0f ns a record, decrypt %6.0f ns\n", name,
                (seal_ns - build_ns) / kRecords, open_ns / kRecords);
}

}  // namespace

int main() {
    Keyring keyring;
    keyring.add({.id = 1});
    measure("10 keys:", keyring, 10);
    measure("each record a new key:", keyring, kRecords);
    const auto forget = [&](const std::string& key) {
        keyring.destroy(keyring.retire(as_bytes(key)));
    };
    for (int i = 0; i < 100'000; ++i) forget("gone-" + std::to_string(i));
    measure("... 100,000 are forgotten:", keyring, kRecords);
    const double forget_ns =
        median_ns(kRounds, 1, [&](int round) { forget("later-" + std::to_string(round)); });
    std::printf("to forget another            %6.0f ns, in %zu bytes of file\n", forget_ns,
                keyring.size_bytes());
    return 0;
}
