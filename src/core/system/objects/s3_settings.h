/// Resolves a bucket's endpoint and credentials from the same sources as the AWS tools. No I/O.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "http/url.h"
#include "objects/location.h"
#include "objects/open.h"
#include "objects/signature.h"
#include "objects/store.h"

namespace dlog::objects {

struct S3Settings {
    std::string bucket;
    std::string prefix;  ///< Empty, or ends with a slash.
    std::string region = "us-east-1";
    bool has_region = false;            ///< Whether `region` was configured.
    std::optional<http::Url> endpoint;  ///< Not set for AWS itself.
    AccessKey key;                      ///< Empty if there is no fixed key.
    std::string key_source;             ///< The origin of the key, for error messages.
    std::string ca_file;                ///< The CA bundle. Empty: the system's trust store.
    int attempts_max = 10;
    /// Every part of a multipart upload except the last has this size, as Cloudflare R2 requires.
    std::size_t part_bytes = 8 << 20;
};

/// The contents of ~/.aws/credentials and ~/.aws/config.
struct AwsFiles {
    std::string credentials;
    std::string config;
};

/// The URL's parameters override environment variables, which override the files.
[[nodiscard]] Result<S3Settings> read_s3_settings(const Location& location,
                                                  const Environment& environment,
                                                  const AwsFiles& files);

[[nodiscard]] bool is_valid_region(std::string_view region);
/// Returns the bucket's URL. Its path ends with a slash, so an object key can be appended.
[[nodiscard]] http::Url bucket_url(const S3Settings& settings);

}  // namespace dlog::objects
