/// Opens the store that a user names.
#pragma once

#include <functional>
#include <string>

#include "objects/store.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::objects {

/// Returns the value of an environment variable, or "" if it is not set.
using Environment = std::function<std::string(const std::string& name)>;

/// The environment of this process.
[[nodiscard]] Environment process_environment();

/// `location` is the path of a folder, or s3://BUCKET[/PREFIX]. A bucket's endpoint and credentials
/// come from AWS' usual variables and files.
[[nodiscard]] port::Task<Result<StorePtr>> open_store(port::Ports ports, std::string location,
                                                      Environment environment);

}  // namespace dlog::objects
