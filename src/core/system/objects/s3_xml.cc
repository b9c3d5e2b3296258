#include "objects/s3_xml.h"

#include <pugixml.hpp>

#include "base/parse_number.h"
#include "base/text.h"

namespace dlog::objects {

namespace {

/// Returns the root element if `xml` is a document with that root. pugixml loads no entities.
pugi::xml_node load(pugi::xml_document& document, std::string_view xml, const char* root) {
    if (!document.load_buffer(xml.data(), xml.size(), pugi::parse_default, pugi::encoding_utf8)) {
        return {};
    }
    return document.child(root);
}

std::string shown(pugi::xml_node parent, const char* child) {
    return printable(std::string_view(parent.child_value(child)).substr(0, 300));
}

bool is_truncated(pugi::xml_node root) {
    return std::string_view(root.child_value("IsTruncated")) == "true";
}

struct TextWriter final : pugi::xml_writer {
    void write(const void* data, std::size_t size) override {
        text.append(static_cast<const char*>(data), size);
    }
    std::string text;
};

}  // namespace

std::optional<Rejection> read_rejection(std::string_view xml) {
    pugi::xml_document document;
    const pugi::xml_node root = load(document, xml, "Error");
    if (!root) return std::nullopt;
    return Rejection{shown(root, "Code"), shown(root, "Message"), shown(root, "Region")};
}

std::optional<ObjectPage> read_object_page(std::string_view xml) {
    pugi::xml_document document;
    const pugi::xml_node root = load(document, xml, "ListBucketResult");
    if (!root) return std::nullopt;
    ObjectPage page;
    for (const pugi::xml_node object : root.children("Contents")) {
        Entry& entry = page.entries.emplace_back(object.child_value("Key"));
        if (!parse_into(object.child_value("Size"), entry.size_bytes)) return std::nullopt;
        page.tags.emplace_back(object.child_value("ETag"));
    }
    if (!is_truncated(root)) return page;
    page.next_token = root.child_value("NextContinuationToken");
    // A truncated listing must never be mistaken for a complete one.
    if (page.next_token.empty()) return std::nullopt;
    return page;
}

std::optional<UploadPage> read_upload_page(std::string_view xml) {
    pugi::xml_document document;
    const pugi::xml_node root = load(document, xml, "ListMultipartUploadsResult");
    if (!root) return std::nullopt;
    UploadPage page;
    for (const pugi::xml_node upload : root.children("Upload")) {
        page.uploads.push_back({upload.child_value("Key"), upload.child_value("UploadId")});
        // Without an upload ID, the abort request might delete the object instead.
        if (page.uploads.back().id.empty()) return std::nullopt;
    }
    if (is_truncated(root)) {
        page.next = {root.child_value("NextKeyMarker"), root.child_value("NextUploadIdMarker")};
    }
    return page;
}

std::optional<std::string> read_upload_id(std::string_view xml) {
    pugi::xml_document document;
    std::string id = load(document, xml, "InitiateMultipartUploadResult").child_value("UploadId");
    if (id.empty()) return std::nullopt;
    return id;
}

std::string completion_xml(const std::vector<std::string>& tags) {
    pugi::xml_document document;
    pugi::xml_node root = document.append_child("CompleteMultipartUpload");
    root.append_attribute("xmlns") = "http://s3.amazonaws.com/doc/2006-03-01/";
    for (std::size_t index = 0; index < tags.size(); ++index) {
        pugi::xml_node part = root.append_child("Part");
        part.append_child("PartNumber").text() = index + 1;
        part.append_child("ETag").text() = tags[index].c_str();
    }
    TextWriter writer;
    document.save(writer, "", pugi::format_raw | pugi::format_no_declaration);
    return std::move(writer.text);
}

bool is_completion(std::string_view xml) {
    pugi::xml_document document;
    return !load(document, xml, "CompleteMultipartUploadResult").empty();
}

}  // namespace dlog::objects
