#include "objects/open.h"

#include <cstdlib>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "objects/cloud_store.h"
#include "objects/directory.h"
#include "objects/location.h"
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
    // A service often has no access to home directories, and gets its credentials elsewhere.
    const bool is_needed = (*environment)("AWS_ACCESS_KEY_ID").empty() &&
                           !((*environment)(variable) + (*environment)("AWS_PROFILE")).empty();
    if (text.error() == port::DiskError::kNotFound || !is_needed) co_return std::string();
    co_return unexpected(Error{Fault::kDenied,
                               port::disk_failure("cannot read", printable(path), text.error()),
                               "set " + variable + " to a file that this user can read"});
}

std::string url_text(const http::Url& url) {
    const bool is_usual = url.endpoint.port == (url.is_secure ? 443 : 80);
    return (url.is_secure ? "https://" : "http://") +
           (is_usual ? url.endpoint.host : url.endpoint.text()) +
           url.path.substr(0, url.path.size() - 1);
}

}  // namespace

Environment process_environment() {
    return [](const std::string& name) {
        const char* const value = std::getenv(name.c_str());
        return std::string(value == nullptr ? "" : value);
    };
}

Result<void> check_location(std::string_view location) {
    DLOG_TRY(parse_location(location));
    return {};
}

port::Task<Result<StorePtr>> open_store(port::Ports ports, std::string location,
                                        Environment environment, OpenOptions options) {
    DLOG_CO_TRY_ASSIGN(Location at, parse_location(location));
    if (at.scheme.empty()) {
        co_return open_dir(ports, std::move(at.text), std::move(options.state_dir));
    }
    if (at.scheme == "s3") {
        AwsFiles files;
        DLOG_CO_TRY_ASSIGN(files.credentials,
                           co_await read_aws_file(&ports.disk, &environment,
                                                  "AWS_SHARED_CREDENTIALS_FILE", "credentials"));
        DLOG_CO_TRY_ASSIGN(files.config, co_await read_aws_file(&ports.disk, &environment,
                                                                "AWS_CONFIG_FILE", "config"));
        DLOG_CO_TRY_ASSIGN(S3Settings settings, read_s3_settings(at, environment, files));
        if (!settings.key.id.empty()) co_return open_s3(ports, std::move(settings));
        at.endpoint = settings.endpoint ? url_text(*settings.endpoint) : "";
        // Without a region, the SDK asks AWS for that of the bucket.
        if (settings.has_region || settings.endpoint) at.region = settings.region;
        at.ca_file = settings.ca_file;
    }
    if (at.scheme == "az" && at.account.empty()) {
        at.account = environment("AZURE_STORAGE_ACCOUNT");
        if (at.account.empty()) {
            co_return unexpected(Error{Fault::kInvalid, at.text + " has no storage account",
                                       "add ?account=NAME, or set AZURE_STORAGE_ACCOUNT"});
        }
    }
    if (options.clouds == nullptr) {
        co_return unexpected(Error{Fault::kInvalid,
                                   at.text + " needs dlog-objects, which cannot run here",
                                   "use a directory, or S3 with a fixed access key"});
    }
    co_return open_cloud(ports, *options.clouds, std::move(at));
}

}  // namespace dlog::objects
