/// Signs requests to S3 by AWS Signature Version 4. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/time.h"

namespace dlog::objects {

struct AccessKey {
    std::string id;
    std::string secret;
    std::string session_token = {};  ///< Only temporary keys have one.
};

using Parameters = std::map<std::string, std::string>;

/// The parts of a request that a signature covers.
struct Signable {
    std::string method;
    std::string path;  ///< Not encoded.
    Parameters query;  ///< Not encoded.
    /// With "host". Names are in lower case, and values have no blanks at their ends or in a row.
    Parameters headers;
    std::string body_hash;
};

[[nodiscard]] std::string sha256_hex(ByteView bytes);
/// The path and the query for the request's first line.
[[nodiscard]] std::string target_of(const Signable& request);
/// Adds the header "authorization", and the headers "x-amz-…" that it needs.
void sign(Signable& request, const AccessKey& key, std::string_view region, Timestamp now);

}  // namespace dlog::objects
