/// The interface through which a change of topic settings reaches the SQL service.
#pragma once

#include <functional>
#include <string>

#include "access/rules.h"
#include "metadata/config_definition.h"
#include "metadata/controller.h"
#include "node/part.h"
#include "port/task.h"

namespace dlog::definitions {

/// One on each core. Only the SQL engine can check a definition against rows and views.
struct SqlAlterations final : node::Part {
    /// Runs `ALTER TABLE topic SET (settings)` as the caller. An empty value removes a setting.
    /// Unset on a node without SQL.
    std::function<port::Task<metadata::Rejection>(access::Caller caller, std::string topic,
                                                  metadata::ConfigMap settings)>
        alter;
};

}  // namespace dlog::definitions
