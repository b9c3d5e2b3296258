/// Counters and Snowflake ids that need only a local file, and no broker
/// (docs/guides/models/counters-ids-and-locks.md).
///
///     auto counter = dlog::Counter::open("orders.counter");
///     if (!counter) return fail(counter.error().text.c_str());
///     auto number = counter->next();
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "dlog/result.h"
#include "dlog/time.h"

namespace dlog {

/// Options for `Counter::open`.
struct CounterOptions {
    /// If false, the counter survives a process crash, but may repeat values after a power loss.
    bool is_durable = false;
    /// A durable counter syncs once per this many values. A crash skips fewer than that.
    std::int64_t range = 65'536;
};

/// A persistent counter whose value is the size of a sparse file. It returns 1, 2, 3 and so on. The
/// file takes at most a few hundred kilobytes of disk, so copy it only with a tool that keeps
/// holes. Thread-safe. One process at a time can open a file.
class Counter {
  public:
    /// Creates the file if it is missing. Fails with kInvalidRange unless `options.range` is
    /// positive, with kConflict if the file is open elsewhere, or with kDiskFull or kIo.
    [[nodiscard]] static Result<Counter> open(std::string_view path, CounterOptions options = {});
    Counter(Counter&& other) noexcept;
    Counter& operator=(Counter&& other) noexcept;
    /// A durable counter returns its unused values, so a clean shutdown leaves no gap.
    ~Counter();

    /// Takes `count` consecutive values, and returns the first. Fails without taking any with
    /// kInvalidRange unless `count` is positive, with kOverflow at the largest file size (16 TiB on
    /// ext4), with kConflict in a forked child, or with kDiskFull or kIo.
    [[nodiscard]] Result<std::int64_t> next(std::int64_t count = 1);
    /// Returns the last value that was taken or skipped, or 0.
    [[nodiscard]] std::int64_t value() const;

  private:
    struct State;
    explicit Counter(std::unique_ptr<State> state);
    std::unique_ptr<State> state_;
};

/// The fields of a Snowflake id.
struct SnowflakeId {
    TimePoint time;
    std::int32_t generator = 0;
    std::int32_t sequence = 0;

    /// `id` must not be negative.
    [[nodiscard]] static SnowflakeId decode(std::int64_t id);
};

/// Generates up to 4,096 Snowflake ids per millisecond in this process. They increase, also across
/// restarts, power losses and backward clock steps. Thread-safe.
class SnowflakeGenerator {
  public:
    /// Keeps its state in the file `snowflake-ID` of an existing directory. `generator_id` is 0 to
    /// 1,023, and must differ from those of all nodes and other machines whose ids are mixed with
    /// these. Fails with kDuplicateGenerator if the file is in use, or like `Counter::open`.
    [[nodiscard]] static Result<SnowflakeGenerator> open(std::string_view directory,
                                                         std::int32_t generator_id);
    SnowflakeGenerator(SnowflakeGenerator&& other) noexcept;
    SnowflakeGenerator& operator=(SnowflakeGenerator&& other) noexcept;
    ~SnowflakeGenerator();

    /// Blocks for up to a second after a restart, and for up to 10 s if the clock has stepped back.
    /// After a larger step it fails with kClockBehind. It also fails like `Counter::next`.
    [[nodiscard]] Result<std::int64_t> next();

  private:
    struct State;
    explicit SnowflakeGenerator(std::unique_ptr<State> state);
    std::unique_ptr<State> state_;
};

}  // namespace dlog
