/// The files of the page, as the build has put them into the program (console/embed.py).
#pragma once

#include <span>
#include <string_view>

#include "http/request_head.h"
#include "http/response.h"

namespace dlog::console {

struct File {
    /// "/" for the page itself. All others lie in "/assets/", and have their sum in their names.
    std::string_view path;
    std::string_view content_type;
    std::string_view sum;
    std::string_view bytes;
    std::string_view gzipped;  ///< empty if that saves nothing
};

[[nodiscard]] std::span<const File> embedded_files();

/// The sum of the page itself, which changes with any of its files. An open page sees by it that
/// the node has another one.
[[nodiscard]] std::string_view page_sum();

/// Answers a GET for one of the files. No folder is read.
[[nodiscard]] http::Response serve_file(const http::RequestHead& head);

}  // namespace dlog::console
