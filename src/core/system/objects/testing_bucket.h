/// For tests: an S3 server with one in-memory bucket and fault injection.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "http/server.h"
#include "objects/signature.h"
#include "port/spawn.h"
#include "sim/world.h"

namespace dlog::objects::testing {

/// Serves the bucket "backups" at s3:80. It checks the region and the body hash. The full test
/// suite checks signatures against real servers.
class FakeBucket final : public sim::Program {
  public:
    struct Object {
        std::string bytes;
        std::string mark;
    };
    struct Upload {
        std::string key;
        std::string mark;
        std::map<int, std::string> parts = {};
    };

    explicit FakeBucket(port::Ports& ports) : server_(ports) { ports.spawn.spawn(listen(&ports)); }

    static http::Response rejection(int status, const std::string& code,
                                    const std::string& more = "") {
        return {
            .status = status,
            .body = "<Error><Code>" + code + "</Code><Message>No.</Message>" + more + "</Error>"};
    }

    std::map<std::string, Object> objects;
    std::map<std::string, Upload> uploads;
    std::string region = "us-east-1";
    int requests = 0;
    /// If this returns a response, the request has no effect.
    std::function<std::optional<http::Response>(const http::Request&)> before;
    /// May corrupt the response after the request has taken effect.
    std::function<void(http::Response&)> after;

  private:
    struct Handler final : http::Handler {
        explicit Handler(FakeBucket& owner) : bucket(owner) {}
        port::Task<http::Response> answer(http::Request request) override {
            ++bucket.requests;
            auto response = bucket.before ? bucket.before(request) : std::nullopt;
            if (response) co_return *std::move(response);
            response = bucket.answer(request.head, request.body);
            if (bucket.after) bucket.after(*response);
            co_return *std::move(response);
        }
        std::size_t body_bytes_max(const http::RequestHead&) const override { return 16 << 20; }
        FakeBucket& bucket;
    };

    port::Task<void> listen(port::Ports* ports) {
        const auto listener = co_await ports->net.listen({"s3", 80});
        while (auto connection = co_await (*listener)->accept()) {
            server_.serve(*std::move(connection), std::make_unique<Handler>(*this));
        }
    }

    static std::string text_of(const std::string* text) { return text == nullptr ? "" : *text; }
    static std::string element(const std::string& name, const std::string& text) {
        return "<" + name + ">" + text + "</" + name + ">";
    }

    http::Response answer(const http::RequestHead& head, const std::string& body) {
        if (!text_of(head.header("authorization")).contains("/" + region + "/s3/")) {
            return rejection(400, "AuthorizationHeaderMalformed", element("Region", region));
        }
        if (text_of(head.header("x-amz-content-sha256")) != sha256_hex(as_bytes(body))) {
            return rejection(400, "XAmzContentSHA256Mismatch");
        }
        if (head.path == "/backups") {
            return head.parameter("uploads") != nullptr ? list_uploads(head) : list_objects(head);
        }
        if (!head.path.starts_with("/backups/")) return rejection(404, "NoSuchBucket");
        const std::string key = head.path.substr(9);
        const std::string mark = text_of(head.header("x-amz-meta-dlog-write"));
        if (head.parameter("uploadId") != nullptr) return answer_upload(head, body);
        if (head.parameter("uploads") != nullptr) {
            const std::string id = "id/+" + std::to_string(requests);
            uploads[id] = {key, mark};
            return {.body = element("InitiateMultipartUploadResult", element("UploadId", id))};
        }
        if (head.method == "PUT") return put(head, key, {body, mark});
        if (head.method == "GET") return get(head, key);
        objects.erase(key);
        return {};
    }

    http::Response put(const http::RequestHead& head, const std::string& key, Object object) {
        if (head.header("if-none-match") != nullptr && objects.contains(key)) {
            return rejection(412, "PreconditionFailed");
        }
        objects[key] = std::move(object);
        return {};
    }

    http::Response get(const http::RequestHead& head, const std::string& key) {
        if (!objects.contains(key)) return rejection(404, "NoSuchKey");
        const auto& [bytes, mark] = objects[key];
        const std::string range = text_of(head.header("range"));
        if (range.empty()) return {.headers = {{"X-Amz-Meta-Dlog-Write", mark}}, .body = bytes};
        const std::size_t first = std::stoull(range.substr(6));
        if (first >= bytes.size()) return rejection(416, "InvalidRange");
        const std::size_t last =
            std::min<std::size_t>(std::stoull(range.substr(range.find('-') + 1)), bytes.size() - 1);
        return {.status = 206,
                .headers = {{"Content-Range", "bytes " + std::to_string(first) + "-" +
                                                  std::to_string(last) + "/" +
                                                  std::to_string(bytes.size())}},
                .body = bytes.substr(first, last - first + 1)};
    }

    http::Response answer_upload(const http::RequestHead& head, const std::string& body) {
        const auto found = uploads.find(*head.parameter("uploadId"));
        if (found == uploads.end()) return rejection(404, "NoSuchUpload");
        Upload& upload = found->second;
        if (head.method == "PUT") {
            upload.parts[std::stoi(*head.parameter("partNumber"))] = body;
            return {.headers = {{"ETag", '"' + sha256_hex(as_bytes(body)) + '"'}}};
        }
        if (head.method == "POST") {
            Object object{.mark = upload.mark};
            for (const auto& [number, part] : upload.parts) {
                const std::string named = element("PartNumber", std::to_string(number)) +
                                          element("ETag", '"' + sha256_hex(as_bytes(part)) + '"');
                if (!body.contains(named)) return rejection(400, "InvalidPart");
                object.bytes += part;
            }
            if (auto stored = put(head, upload.key, object); stored.status != 200) return stored;
        }
        uploads.erase(found);
        return {.body = "  \n<CompleteMultipartUploadResult/>"};
    }

    /// Pages have two entries.
    http::Response list_objects(const http::RequestHead& head) {
        const std::string prefix = text_of(head.parameter("prefix"));
        const std::string token = text_of(head.parameter("continuation-token"));
        std::string xml;
        int count = 0;
        for (const auto& [key, object] : objects) {
            if (!key.starts_with(prefix) || key < token) continue;
            if (count++ == 2) {
                xml += element("IsTruncated", "true") + element("NextContinuationToken", key);
                break;
            }
            xml += element("Contents", element("Key", key) +
                                           element("Size", std::to_string(object.bytes.size())));
        }
        return {.body = element("ListBucketResult", xml)};
    }

    /// Pages have one entry.
    http::Response list_uploads(const http::RequestHead& head) {
        std::string xml;
        for (const auto& [id, upload] : uploads) {
            if (!upload.key.starts_with(text_of(head.parameter("prefix")))) continue;
            if (id <= text_of(head.parameter("upload-id-marker"))) continue;
            xml = element("Upload", element("Key", upload.key) + element("UploadId", id)) +
                  element("IsTruncated", "true") + element("NextKeyMarker", upload.key) +
                  element("NextUploadIdMarker", id);
            break;
        }
        return {.body = element("ListMultipartUploadsResult", xml)};
    }

    http::Server server_;
};

}  // namespace dlog::objects::testing
