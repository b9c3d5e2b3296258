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
    using Statement = std::function<port::Task<metadata::Rejection>(
        access::Caller caller, std::string topic, metadata::ConfigMap settings)>;

    /// Runs `ALTER TABLE topic SET (settings)` as the caller. An empty value removes a setting.
    /// Both functions are unset on a node without SQL.
    Statement alter;
    /// Checks the definition of a topic that does not exist yet, and changes nothing.
    Statement check_new;
};

}  // namespace dlog::definitions
