#include "console/files.h"

#include <algorithm>
#include <string>

#include "base/assert.h"
#include "base/trim.h"

namespace dlog::console {

namespace {

/// The Content Security Policy allows only same-origin resources and scripts. The editor and the
/// bar widths need inline styles.
constexpr std::string_view kPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; font-src 'self'; "
    "img-src 'self'; connect-src 'self'; frame-ancestors 'none'; base-uri 'none'; "
    "form-action 'self'";

const File* find_file(std::string_view path) {
    const std::span<const File> files = embedded_files();
    const auto found = std::ranges::find(files, path, &File::path);
    return found == files.end() ? nullptr : &*found;
}

/// RFC 9110 §12.5.3. If gzip has a q-value, the uncompressed file is served, which is always valid.
bool accepts_gzip(const http::RequestHead& head) {
    const std::string* const header = head.header("accept-encoding");
    std::string_view rest = header == nullptr ? std::string_view() : *header;
    while (!rest.empty()) {
        const std::size_t end = std::min(rest.find(','), rest.size());
        if (trim(rest.substr(0, end)) == "gzip") return true;
        rest.remove_prefix(std::min(end + 1, rest.size()));
    }
    return false;
}

}  // namespace

std::string_view page_hash() {
    const File* const page = find_file("/");
    DLOG_ASSERT(page != nullptr);
    return page->sum;
}

http::Response serve_file(const http::RequestHead& head) {
    const File* const file = find_file(head.path);
    if (file == nullptr)
        return http::say(404, "File not found. If the node was upgraded, reload the page.");
    const bool is_gzipped = !file->gzipped.empty() && accepts_gzip(head);
    const std::string tag = '"' + std::string(file->sum) + (is_gzipped ? "-gzip\"" : "\"");
    http::Response response{
        .content_type = std::string(file->content_type),
        .headers = {{"ETag", tag},
                    {"Cache-Control",
                     file->path == "/" ? "no-cache" : "public, max-age=31536000, immutable"},
                    {"Vary", "Accept-Encoding"},
                    {"Content-Security-Policy", std::string(kPolicy)},
                    {"X-Content-Type-Options", "nosniff"},
                    {"Referrer-Policy", "no-referrer"}}};
    const std::string* const known = head.header("if-none-match");
    if (known != nullptr && known->contains(tag)) {
        response.status = 304;
        return response;
    }
    if (is_gzipped) response.headers.emplace_back("Content-Encoding", "gzip");
    response.body = is_gzipped ? file->gzipped : file->bytes;
    return response;
}

}  // namespace dlog::console
