/// The commands of property graphs and RDF.
#pragma once

#include "cli/command.h"

namespace dlog::graphs {

[[nodiscard]] cli::CommandSet commands();

}  // namespace dlog::graphs
