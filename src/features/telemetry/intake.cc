#include "telemetry/intake.h"

#include <numeric>

#include "base/text.h"
#include "base/time_text.h"

namespace dlog::telemetry {

namespace {

constexpr std::size_t kShownBytesMax = 100;
/// The end of the year 9999.
constexpr std::int64_t kShownMsMax = 253'402'300'799'999;

std::string shown_time(Timestamp time) {
    const bool has_date = time.ms >= 0 && time.ms <= kShownMsMax;
    return has_date ? utc_text(time) : std::to_string(time.ms) + " ms";
}

}  // namespace

std::string_view name_of(Reason reason) {
    constexpr std::array<std::string_view, kReasonCount> kNames = {
        "too_old", "too_new", "too_large", "invalid", "label_values", "series"};
    return kNames.at(static_cast<std::size_t>(reason));
}

std::string shown(std::string_view name) {
    return '"' + printable(name.substr(0, kShownBytesMax)) +
           (name.size() > kShownBytesMax ? "...\"" : "\"");
}

std::uint64_t Outcome::dropped_count() const {
    return std::accumulate(dropped.begin(), dropped.end(), std::uint64_t{0});
}

std::string Outcome::complaint() const {
    std::string text;
    for (std::size_t reason = 0; reason < kReasonCount; ++reason) {
        if (examples[reason].empty()) continue;
        if (!text.empty()) text += ' ';
        if (dropped[reason] > 0) text += "Dropped " + std::to_string(dropped[reason]) + ": ";
        text += examples[reason] + '.';
    }
    return text;
}

bool Intake::admits(Timestamp time, std::uint64_t item_count) {
    if (is_too_large()) return false;
    if (time < rules.earliest) {
        drop(
            Reason::kTooOld,
            [&] {
                return "the time " + shown_time(time) + " is before " + shown_time(rules.earliest) +
                       ", the oldest that the topic's retention.ms allows";
            },
            item_count);
        return false;
    }
    if (time > rules.latest) {
        drop(
            Reason::kTooNew,
            [&] {
                return "the time " + shown_time(time) + " is too far ahead of the node's clock, " +
                       shown_time(rules.now);
            },
            item_count);
        return false;
    }
    return true;
}

void Intake::count_row(bool is_added) {
    if (is_added) {
        ++outcome.accepted;
        return;
    }
    drop(Reason::kTooLarge, [] {
        return "a row has more than " + std::to_string(Rows::kRowBytesMax) +
               " bytes, including its resource";
    });
}

}  // namespace dlog::telemetry
