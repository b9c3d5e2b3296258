/// Builds the node's observer from the `observe.*` settings.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "daemon/config.h"
#include "port/task.h"
#include "telemetry/node/observe/log_tap.h"
#include "telemetry/node/observe/observer.h"
#include "telemetry/node/otlp/store.h"

namespace dlog::telemetry {

/// Returns null unless `observe` is enabled.
[[nodiscard]] std::shared_ptr<observe::LogTap> make_log_tap(const daemon::Config& config);

/// Returns null if `log` is null. `home` and `store` must outlive the observer.
[[nodiscard]] std::unique_ptr<observe::Observer> make_observer(
    const daemon::Config& config, std::shared_ptr<observe::LogTap> log, node::Core& home,
    otlp::Store& store, std::function<port::Task<std::string>()> metrics);

}  // namespace dlog::telemetry
