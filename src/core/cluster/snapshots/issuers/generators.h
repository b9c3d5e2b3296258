/// Issues the node's Snowflake ids and timestamps.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "node/part.h"
#include "port/sync.h"
#include "port/task.h"
#include "primitives/generator.h"
#include "protocol/error_code.h"

namespace dlog::issuers {

/// The outer error is transient, and another node may serve the request.
template <class T>
using Outcome = std::expected<primitives::Result<T>, protocol::ErrorCode>;

struct RangeRequest {
    primitives::Series series = primitives::Series::kSnowflake;
    std::int64_t count = 1;
    /// Timestamps must be greater than this.
    std::int64_t after_ns = 0;
    /// Each user has one range at a time waiting for the clock, so none can starve the others.
    std::string user;
};

/// The generator id is the node id modulo 1,024. Only the instance of core 0 has state.
class Generators final : public node::Part {
  public:
    explicit Generators(node::Core& core) : core_(core) {}

    /// Returns the first value of a range. It involves no other node, except for one poll of their
    /// clocks after each start.
    [[nodiscard]] port::Task<Outcome<std::int64_t>> generate(RangeRequest request);

    void measure(node::MetricSums& sums) const override;

  private:
    struct Turn {
        port::Notifier ended;
    };

    [[nodiscard]] port::Task<Outcome<std::int64_t>> generate_here(RangeRequest request);
    [[nodiscard]] port::Task<void> start_generators();
    [[nodiscard]] primitives::Result<void> check_generator_id();
    [[nodiscard]] port::Task<Outcome<void>> await_clock(std::int64_t due_ns);
    [[nodiscard]] port::Task<Outcome<void>> store_clock(std::int64_t due_ns);

    node::Core& core_;
    std::map<primitives::Series, primitives::Generator> generators_;
    std::map<std::pair<primitives::Series, std::string>, std::shared_ptr<Turn>> turns_;
    /// The version of the metadata in which no other node had this generator id.
    std::optional<std::uint64_t> checked_version_;
    std::map<primitives::Series, std::uint64_t> issued_;
    std::uint64_t rejected_ = 0;
};

}  // namespace dlog::issuers
