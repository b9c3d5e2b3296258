#include "cli/progress.h"

#include <algorithm>
#include <cstdio>

namespace dlog::cli {

namespace {

constexpr Duration kRedrawInterval = milliseconds(200);

std::string count_text(double number) {
    char text[32];
    if (number >= 1e6) {
        std::snprintf(text, sizeof(text), "%.2fM", number / 1e6);
    } else if (number >= 1e4) {
        std::snprintf(text, sizeof(text), "%.1fk", number / 1e3);
    } else {
        std::snprintf(text, sizeof(text), "%.0f", number);
    }
    return text;
}

}  // namespace

std::string progress_bar(std::uint64_t done, std::uint64_t total) {
    constexpr std::uint64_t kWidth = 24;
    if (total == 0) return {};
    const auto share = static_cast<double>(std::min(done, total)) / static_cast<double>(total);
    const auto filled = static_cast<std::size_t>(share * kWidth);
    char percent[16];
    std::snprintf(percent, sizeof(percent), "] %3.0f%%  ", share * 100);
    return "[" + std::string(filled, '#') + std::string(kWidth - filled, ' ') + percent;
}

std::string progress_text(const ProgressNumbers& numbers) {
    std::string line = progress_bar(numbers.bytes, numbers.total_bytes);
    line += count_text(static_cast<double>(numbers.records)) + " records  " +
            size_text(numbers.bytes) + "  " + count_text(numbers.records_per_second) + "/s";
    return line.substr(0, 78);
}

void Progress::update(Instant now, std::uint64_t records, std::uint64_t bytes) {
    if (!is_shown_ || now - last_ < kRedrawInterval) return;
    const double rate = static_cast<double>(records - last_records_) / (now - last_).seconds();
    last_ = now;
    last_records_ = records;
    const std::string line = progress_text({.records = records,
                                            .bytes = bytes,
                                            .total_bytes = total_bytes_,
                                            .elapsed = now - start_,
                                            .records_per_second = rate});
    std::fprintf(stderr, "\r%-78s", line.c_str());
    std::fflush(stderr);
}

void Progress::finish(Instant now, std::uint64_t records, std::uint64_t bytes) {
    if (!is_shown_) return;
    const double span = std::max((now - start_).seconds(), 1e-6);
    const std::string sum =
        count_text(static_cast<double>(records)) + " records, " + size_text(bytes) + " in ";
    std::fprintf(stderr, "\r%-78s\r%s%.2f s (%s/s)\n", "", sum.c_str(), span,
                 count_text(static_cast<double>(records) / span).c_str());
}

}  // namespace dlog::cli
