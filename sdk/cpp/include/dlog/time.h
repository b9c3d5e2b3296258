/// Durations and timestamps. The <chrono> types convert to them, but this header does not include
/// <chrono>, which alone compiles slower than all of these headers.
#pragma once

#include <cstdint>

namespace dlog {

/// A duration in nanoseconds. Any `std::chrono` duration converts to it, as in
/// `consumer.poll(100ms)`. The client clamps timeouts to between zero and one year.
struct TimeSpan {
    std::int64_t ns = 0;

    constexpr TimeSpan() = default;
    template <class ChronoDuration>
        requires requires(const ChronoDuration& d) {
            ChronoDuration::period::num;
            ChronoDuration::period::den;
            d.count();
        }
    // NOLINTNEXTLINE(google-explicit-constructor): made to convert
    constexpr TimeSpan(const ChronoDuration& d) : ns(in_ns<typename ChronoDuration::period>(d)) {}

    [[nodiscard]] static constexpr TimeSpan nanoseconds(std::int64_t count) {
        TimeSpan span;
        span.ns = count;
        return span;
    }
    [[nodiscard]] static constexpr TimeSpan milliseconds(std::int64_t count) {
        return nanoseconds(count * 1'000'000);
    }
    [[nodiscard]] static constexpr TimeSpan seconds(std::int64_t count) {
        return nanoseconds(count * 1'000'000'000);
    }
    /// Returns whole milliseconds, rounded toward zero.
    [[nodiscard]] constexpr std::int64_t ms() const { return ns / 1'000'000; }
    friend constexpr bool operator==(TimeSpan, TimeSpan) = default;

  private:
    /// Clamps the duration to about 146 years in either direction.
    template <class Period, class ChronoDuration>
    [[nodiscard]] static constexpr std::int64_t in_ns(const ChronoDuration& d) {
        constexpr double kLimit = 4.6e18;
        const double estimate = static_cast<double>(d.count()) * 1e9 *
                                static_cast<double>(Period::num) / static_cast<double>(Period::den);
        if (estimate > kLimit) return static_cast<std::int64_t>(kLimit);
        if (estimate < -kLimit) return static_cast<std::int64_t>(-kLimit);
        if constexpr (Period::num == 1 && 1'000'000'000 % Period::den == 0) {
            return static_cast<std::int64_t>(d.count() * (1'000'000'000 / Period::den));
        } else {
            return static_cast<std::int64_t>(estimate);
        }
    }
};

/// A timestamp in milliseconds since the Unix epoch (UTC), as in Kafka records. A
/// `std::chrono::system_clock::time_point` converts to it.
struct TimePoint {
    std::int64_t ms = -1;  ///< -1: not set

    constexpr TimePoint() = default;
    constexpr explicit TimePoint(std::int64_t ms_since_1970) : ms(ms_since_1970) {}
    template <class SystemTime>
        requires requires(const SystemTime& t) {
            t.time_since_epoch();
            SystemTime::clock::to_time_t(t);
        }
    // NOLINTNEXTLINE(google-explicit-constructor): made to convert
    constexpr TimePoint(const SystemTime& t) {
        using Period = typename SystemTime::period;
        // Nanoseconds would overflow for dates such as 9999-12-31.
        const long double units = t.time_since_epoch().count();
        const long double exact = units * (1000.0L * Period::num) / Period::den;
        ms = exact >= 9e18L ? INT64_MAX : exact <= -9e18L ? INT64_MIN : std::int64_t(exact);
    }

    [[nodiscard]] constexpr bool is_set() const { return ms >= 0; }
    friend constexpr bool operator==(TimePoint, TimePoint) = default;
};

}  // namespace dlog
