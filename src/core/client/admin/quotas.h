/// Functions that read and change client quotas (KIP-546).
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

/// The clients that a quota applies to: parts of type "user", "client-id" or "ip". A part without a
/// name means the default of its type.
using QuotaEntity = std::vector<std::pair<std::string, std::optional<std::string>>>;

struct Quota {
    QuotaEntity entity;
    std::vector<std::pair<std::string, double>> values;
};

/// The quotas of entities that have all `parts`; with `is_strict`, only those without other parts.
[[nodiscard]] port::Task<Result<std::vector<Quota>>> describe_quotas(Cluster& cluster,
                                                                     QuotaEntity parts,
                                                                     bool is_strict,
                                                                     Instant deadline);

/// Sets quota keys to values. A key without a value is removed.
struct QuotaChange {
    QuotaEntity entity;
    std::vector<std::pair<std::string, std::optional<double>>> values;
};

[[nodiscard]] port::Task<Result<void>> alter_quota(Cluster& cluster, QuotaChange change,
                                                   Instant deadline);

}  // namespace dlog::client
