#include "objects/open.h"

#include <cstdlib>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "objects/directory.h"
#include "objects/s3.h"
#include "objects/s3_settings.h"
#include "port/disk.h"
#include "port/disk_failure.h"

namespace dlog::objects {

namespace {

constexpr std::uint64_t kAwsFileBytesMax = 16 << 20;

/// Reads the file that `variable` names, or else ~/.aws/`name`. A missing file is empty.
port::Task<Result<std::string>> read_aws_file(port::Disk* disk, const Environment* environment,
                                              std::string variable, std::string name) {
    std::string path = (*environment)(variable);
    if (path.empty()) path = "~/.aws/" + name;
    if (path.starts_with("~/")) path.replace(0, 1, (*environment)("HOME"));
    const auto text = co_await port::read_file(*disk, path, kAwsFileBytesMax);
    if (text) co_return std::string(as_text(text->view()));
    // A service often has its key in environment variables, and no access to home directories.
    const bool is_needed = (*environment)("AWS_ACCESS_KEY_ID").empty();
    if (text.error() == port::DiskError::kNotFound || !is_needed) co_return std::string();
    co_return unexpected(Error{Fault::kDenied,
                               port::disk_failure("cannot read", printable(path), text.error()),
                               "set " + variable + " to a file that this user can read"});
}

}  // namespace

Environment process_environment() {
    return [](const std::string& name) {
        const char* const value = std::getenv(name.c_str());
        return std::string(value == nullptr ? "" : value);
    };
}

port::Task<Result<StorePtr>> open_store(port::Ports ports, std::string location,
                                        Environment environment) {
    if (!location.empty() && !location.contains("://")) {
        co_return open_dir(ports, std::move(location));
    }
    if (!location.starts_with(kS3Scheme)) {
        co_return unexpected(Error{
            Fault::kInvalid, "'" + printable(location) + "' is neither a directory nor a bucket",
            "use a path or s3://BUCKET/PREFIX; for a server other than AWS, set AWS_ENDPOINT_URL"});
    }
    AwsFiles files;
    DLOG_CO_TRY_ASSIGN(files.credentials,
                       co_await read_aws_file(&ports.disk, &environment,
                                              "AWS_SHARED_CREDENTIALS_FILE", "credentials"));
    DLOG_CO_TRY_ASSIGN(files.config, co_await read_aws_file(&ports.disk, &environment,
                                                            "AWS_CONFIG_FILE", "config"));
    DLOG_CO_TRY_ASSIGN(S3Settings settings, read_s3_settings(location, environment, files));
    co_return open_s3(ports, std::move(settings));
}

}  // namespace dlog::objects
