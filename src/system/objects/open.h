/// Opens an object store by its path or URL.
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

/// `location` is a directory path or s3://BUCKET[/PREFIX]. The endpoint and credentials of a bucket
/// come from the standard AWS environment variables and files.
[[nodiscard]] port::Task<Result<StorePtr>> open_store(port::Ports ports, std::string location,
                                                      Environment environment);

}  // namespace dlog::objects
