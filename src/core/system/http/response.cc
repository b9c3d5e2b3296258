#include "http/response.h"

#include <charconv>

#include "base/assert.h"

namespace dlog::http {

std::string_view reason_of(int status) {
    switch (status) {
        case 101:
            return "Switching Protocols";
        case 200:
            return "OK";
        case 204:
            return "No Content";
        case 304:
            return "Not Modified";
        case 400:
            return "Bad Request";
        case 401:
            return "Unauthorized";
        case 403:
            return "Forbidden";
        case 404:
            return "Not Found";
        case 405:
            return "Method Not Allowed";
        case 406:
            return "Not Acceptable";
        case 408:
            return "Request Timeout";
        case 409:
            return "Conflict";
        case 410:
            return "Gone";
        case 413:
            return "Content Too Large";
        case 415:
            return "Unsupported Media Type";
        case 422:
            return "Unprocessable Content";
        case 429:
            return "Too Many Requests";
        case 431:
            return "Request Header Fields Too Large";
        case 500:
            return "Internal Server Error";
        case 501:
            return "Not Implemented";
        case 503:
            return "Service Unavailable";
        case 504:
            return "Gateway Timeout";
        case 505:
            return "HTTP Version Not Supported";
        default:
            return "Unknown";
    }
}

Response say(int status, std::string sentence) {
    return {.status = status, .body = std::move(sentence) + "\n"};
}

Response rejection(int status) {
    return say(status, std::string(reason_of(status)));
}

Response retry_later(int status, std::string sentence, Duration wait) {
    Response response = say(status, std::move(sentence));
    response.headers.emplace_back("Retry-After", std::to_string(wait.ms() / 1'000 + 1));
    return response;
}

Response method_not_allowed(std::string allowed) {
    Response response = rejection(405);
    response.headers.emplace_back("Allow", std::move(allowed));
    return response;
}

std::string render_head(const Response& response, Framing framing, bool keeps_alive) {
    std::string head = "HTTP/1.1 " + std::to_string(response.status) + " ";
    head += reason_of(response.status);
    head += "\r\nContent-Type: " + response.content_type;
    for (const auto& [name, value] : response.headers) {
        DLOG_ASSERT(value.find_first_of("\r\n") == std::string::npos, name);
        head += "\r\n" + name + ": " + value;
    }
    // These have no body, and a length would describe another response (RFC 9110 §8.6).
    const bool has_body =
        response.status != 101 && response.status != 204 && response.status != 304;
    if (framing == Framing::kLength && has_body) {
        head += "\r\nContent-Length: " + std::to_string(response.body.size());
    } else if (framing == Framing::kChunks) {
        head += "\r\nTransfer-Encoding: chunked";
    }
    head += keeps_alive ? "\r\nConnection: keep-alive\r\n\r\n" : "\r\nConnection: close\r\n\r\n";
    return head;
}

std::string render_chunk(std::string_view piece) {
    std::string chunk = render_chunk_size(piece.size());
    chunk += piece;
    chunk += "\r\n";
    return chunk;
}

std::string render_chunk_size(std::size_t size) {
    char digits[16];
    const auto written = std::to_chars(digits, digits + sizeof(digits), size, 16);
    DLOG_ASSERT(written.ec == std::errc());
    return std::string(digits, written.ptr) + "\r\n";
}

}  // namespace dlog::http
