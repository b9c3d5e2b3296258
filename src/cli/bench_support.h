/// Helpers for all benchmarks: the topic, the payloads, and results as text and as JSON.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/random.h"
#include "base/time.h"
#include "cli/histogram.h"
#include "client/cluster.h"
#include "client/error.h"
#include "client/producer/producer.h"
#include "port/task.h"

namespace dlog::cli {

struct Invocation;
struct Session;

/// Parses an integer option in the range [least, greatest].
[[nodiscard]] std::expected<std::int64_t, std::string> number_of(const Invocation& invocation,
                                                                 const char* name,
                                                                 std::int64_t least,
                                                                 std::int64_t greatest);

/// The options shared by all benchmarks that produce records.
struct Load {
    std::string topic;
    std::uint64_t records = 0;
    std::size_t size = 0;   ///< value size in bytes
    std::int64_t rate = 0;  ///< records per second; 0 means unlimited
    client::ProducerConfig producer;
    bool is_json = false;
    bool is_quiet = false;
};

/// Reads the topic, --records, --size, --rate, --json, --quiet, --acks, --compression,
/// --idempotent, --batch-size and --linger-ms.
[[nodiscard]] std::expected<Load, std::string> load_of(const Invocation& invocation,
                                                       std::int64_t size_min,
                                                       std::int64_t records_max);

/// Returns the topic. If it does not exist, creates it with `partitions` partitions.
[[nodiscard]] port::Task<client::Result<client::TopicInfoPtr>> ensure_topic(
    Session& session, std::string topic, std::int32_t partitions);

/// Generates record values deterministically from a seed.
class Payloads {
  public:
    /// The last `compressible` percent of each value is a single repeated byte.
    Payloads(std::uint64_t seed, std::size_t size, std::int64_t compressible);
    /// Returns the next value, which is valid until the next call.
    [[nodiscard]] MutableBytes next();

  private:
    Random random_;
    std::size_t random_bytes_;
    std::vector<std::uint8_t> value_;
};

/// How many records and bytes were transferred, and how long it took.
struct Throughput {
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;  ///< keys and values
    Duration elapsed;

    [[nodiscard]] double records_per_second() const;
    /// One megabyte is 10^6 bytes.
    [[nodiscard]] double megabytes_per_second() const;
    /// "100000 records, 12345.6 records/s, 12.35 MB/s"
    [[nodiscard]] std::string text() const;
};

/// Formats nanoseconds as milliseconds: "1.234".
[[nodiscard]] std::string ms_text(double ns);
/// "p50 1.234 ms, …, max 12.345 ms"
[[nodiscard]] std::string latency_text(const Histogram& latencies);
/// {"mean":…,"p50":…,"p90":…,"p99":…,"p99.9":…,"max":…} in milliseconds.
[[nodiscard]] std::string latency_json(const Histogram& latencies);

/// Prints a line on standard error every second.
class BenchProgress {
  public:
    BenchProgress(bool is_shown, Instant start)
        : is_shown_(is_shown), start_(start), last_(start) {}
    void add(std::uint64_t records, std::uint64_t bytes) {
        interval_.records += records;
        interval_.bytes += bytes;
    }
    void add_latency(Duration latency) { latencies_.add(latency.ns); }
    /// Prints a progress line if a second has passed since the previous one.
    void tick(Instant now);

  private:
    bool is_shown_;
    Instant start_;
    Instant last_;
    Throughput interval_;
    Histogram latencies_;
};

/// Schedules sends at `rate` records per second from `start`. A rate of 0 means unlimited.
class Pace {
  public:
    Pace(Instant start, std::int64_t rate) : start_(start), rate_(rate) {}
    /// Returns the scheduled send time of record `index`, or `now` if the rate is unlimited.
    [[nodiscard]] Instant due(std::uint64_t index, Instant now) const;

  private:
    Instant start_;
    std::int64_t rate_;
};

}  // namespace dlog::cli
