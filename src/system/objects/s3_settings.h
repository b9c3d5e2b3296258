/// Finds a bucket's address and credentials where AWS' own tools look for them. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "http/response_parser.h"
#include "objects/open.h"
#include "objects/signature.h"
#include "objects/store.h"

namespace dlog::objects {

inline constexpr std::string_view kS3Scheme = "s3://";

struct S3Settings {
    std::string bucket;
    std::string prefix;  ///< Empty, or ends with a slash.
    std::string region = "us-east-1";
    std::optional<http::Url> endpoint;  ///< Not set for AWS itself.
    AccessKey key;
    std::string key_source;      ///< For messages: the variable or the profile that has the key.
    std::string authority_file;  ///< Empty: the authorities of this machine.
    int attempts_max = 10;
    /// All parts of a multipart upload but the last have this size, as Cloudflare R2 demands.
    std::size_t part_bytes = 8 << 20;
};

/// The texts of ~/.aws/credentials and ~/.aws/config.
struct AwsFiles {
    std::string credentials;
    std::string config;
};

/// `location` begins with kS3Scheme. A variable wins over the files.
[[nodiscard]] Result<S3Settings> read_s3_settings(std::string_view location,
                                                  const Environment& environment,
                                                  const AwsFiles& files);

[[nodiscard]] bool is_valid_region(std::string_view region);
/// The URL of the bucket. Its path ends with a slash, and the keys of objects follow it.
[[nodiscard]] http::Url bucket_url(const S3Settings& settings);

}  // namespace dlog::objects
