/// Opens an object store by its path or URL.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "objects/store.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::objects {

/// Returns the value of an environment variable, or "" if it is not set.
using Environment = std::function<std::string(const std::string& name)>;

/// The environment of this process.
[[nodiscard]] Environment process_environment();

class CloudProcess;

struct OpenOptions {
    /// Serves the stores that need a vendor's SDK, and must outlive them. Without it, opening such
    /// a store fails with kInvalid.
    CloudProcess* clouds = nullptr;
    /// A node's data directory, in which a directory store records that it has been used. From then
    /// on, also after a restart, a missing directory or mount is kUnavailable: it is neither
    /// treated as empty nor created again.
    std::string state_dir = {};
};

/// Checks the syntax of a location without I/O. A valid location contains no secret.
[[nodiscard]] Result<void> check_location(std::string_view location);

/// Opens a store without contacting it. `location` is one of these
/// (docs/guides/cluster/object-stores.md):
///   PATH, file:///PATH
///   s3://BUCKET[/PREFIX][?endpoint=URL&region=NAME]
///   gs://BUCKET[/PREFIX][?endpoint=URL]
///   az://CONTAINER[/PREFIX][?account=NAME&endpoint=URL]
///   abfs[s]://CONTAINER@ACCOUNT.dfs.core.windows.net[/PREFIX]
/// S3 with a fixed access key, in the environment or in the AWS profile, uses the built-in client.
/// All other buckets use `options.clouds`; cloud_store.h lists what they cannot do.
[[nodiscard]] port::Task<Result<StorePtr>> open_store(port::Ports ports, std::string location,
                                                      Environment environment,
                                                      OpenOptions options = {});

}  // namespace dlog::objects
