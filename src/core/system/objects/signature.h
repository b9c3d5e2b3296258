/// Signs S3 requests with AWS Signature Version 4. No I/O.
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
    std::string path;  ///< Not percent-encoded.
    Parameters query;  ///< Not percent-encoded.
    /// Must include "host". Names are lowercase. Values have no leading, trailing or repeated
    /// spaces.
    Parameters headers;
    std::string body_hash;
};

[[nodiscard]] std::string sha256_hex(ByteView bytes);
/// Returns the encoded path and query for the request line.
[[nodiscard]] std::string target_of(const Signable& request);
/// Adds the "authorization" header and the "x-amz-…" headers that it requires.
void sign(Signable& request, const AccessKey& key, std::string_view region, Timestamp now);

}  // namespace dlog::objects
