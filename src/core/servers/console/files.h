/// The console's static files, embedded in the binary by the build (console/embed.py).
#pragma once

#include <span>
#include <string_view>

#include "http/request_head.h"
#include "http/response.h"

namespace dlog::console {

struct File {
    /// "/" for the HTML page. All other files are under "/assets/", with a content hash in their
    /// names.
    std::string_view path;
    std::string_view content_type;
    std::string_view sum;
    std::string_view bytes;
    std::string_view gzipped;  ///< empty if compression saves nothing
};

[[nodiscard]] std::span<const File> embedded_files();

/// Returns the HTML page's hash, which changes whenever any asset does. An open console uses it to
/// detect that the node serves a different version.
[[nodiscard]] std::string_view page_hash();

/// Handles a GET request for an embedded file, without file system access.
[[nodiscard]] http::Response serve_file(const http::RequestHead& head);

}  // namespace dlog::console
