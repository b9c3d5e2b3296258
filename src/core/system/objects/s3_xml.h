/// Reads and writes the XML documents of the S3 API. Readers return nullopt for invalid input.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "objects/store.h"

namespace dlog::objects {

/// An S3 error response. The strings are truncated and printable.
struct Rejection {
    std::string code;
    std::string message;
    std::string region;  ///< The bucket's region, if the request was signed for another one.
};
[[nodiscard]] std::optional<Rejection> read_rejection(std::string_view xml);

/// A ListObjectsV2 response. The entry names are full keys.
struct ObjectPage {
    std::vector<Entry> entries;
    std::vector<std::string> tags;  ///< The ETag of each entry.
    std::string next_token;         ///< Empty on the last page.
};
[[nodiscard]] std::optional<ObjectPage> read_object_page(std::string_view xml);

struct UploadName {
    std::string key;
    std::string id;
};
/// A ListMultipartUploads response.
struct UploadPage {
    std::vector<UploadName> uploads;
    std::optional<UploadName> next;
};
[[nodiscard]] std::optional<UploadPage> read_upload_page(std::string_view xml);

/// Parses a CreateMultipartUpload response.
[[nodiscard]] std::optional<std::string> read_upload_id(std::string_view xml);
/// Returns the CompleteMultipartUpload request body. `tags` are the ETags in part order.
[[nodiscard]] std::string completion_xml(const std::vector<std::string>& tags);
/// Returns true if `xml` is a successful CompleteMultipartUpload response.
[[nodiscard]] bool is_completion(std::string_view xml);

}  // namespace dlog::objects
