/// The XML documents of S3's API. Pure. A reader returns nothing if the document is not valid.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "objects/store.h"

namespace dlog::objects {

/// A server's reason for a failure. The texts are short and printable.
struct Refusal {
    std::string code;
    std::string message;
    std::string region;  ///< The bucket's region, if the request was signed for another one.
};
[[nodiscard]] std::optional<Refusal> read_refusal(std::string_view xml);

/// An answer to ListObjectsV2. The names are whole keys.
struct ObjectPage {
    std::vector<Entry> entries;
    std::string next_token;  ///< Empty on the last page.
};
[[nodiscard]] std::optional<ObjectPage> read_object_page(std::string_view xml);

struct UploadName {
    std::string key;
    std::string id;
};
/// An answer to ListMultipartUploads.
struct UploadPage {
    std::vector<UploadName> uploads;
    std::optional<UploadName> next;
};
[[nodiscard]] std::optional<UploadPage> read_upload_page(std::string_view xml);

/// Reads the answer to CreateMultipartUpload.
[[nodiscard]] std::optional<std::string> read_upload_id(std::string_view xml);
/// The body of CompleteMultipartUpload, for the ETags of the parts in their order.
[[nodiscard]] std::string completion_xml(const std::vector<std::string>& tags);
/// True if this is the answer to a CompleteMultipartUpload that succeeded.
[[nodiscard]] bool is_completion(std::string_view xml);

}  // namespace dlog::objects
