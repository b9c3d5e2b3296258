#include "tls/certificate_name.h"

#include <openssl/asn1.h>
#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"

namespace dlog::tls {

namespace {

/// The attribute names of RFC 2253 §2.3. Other attributes are written as numeric OIDs.
std::string_view name_of(int kind) {
    static constexpr std::pair<int, std::string_view> kNames[] = {
        {NID_commonName, "CN"},
        {NID_localityName, "L"},
        {NID_stateOrProvinceName, "ST"},
        {NID_organizationName, "O"},
        {NID_organizationalUnitName, "OU"},
        {NID_countryName, "C"},
        {NID_streetAddress, "STREET"},
        {NID_domainComponent, "DC"},
        {NID_userId, "UID"}};
    for (const auto& [known, name] : kNames) {
        if (known == kind) return name;
    }
    return {};
}

bool is_text(int type) {
    switch (type) {
        case V_ASN1_T61STRING:
        case V_ASN1_PRINTABLESTRING:
        case V_ASN1_IA5STRING:
        case V_ASN1_GENERALSTRING:
        case V_ASN1_BMPSTRING:
        case V_ASN1_UTF8STRING:
        case V_ASN1_UNIVERSALSTRING:
            return true;
        default:
            return false;
    }
}

/// The whole DER value in hexadecimal (RFC 2253 §2.4).
std::string hex_of(const ASN1_STRING& value) {
    std::uint8_t* der = nullptr;
    ASN1_TYPE* const typed = ASN1_TYPE_new();
    DLOG_ASSERT(typed != nullptr);
    ASN1_TYPE_set1(typed, ASN1_STRING_type(&value), &value);
    const int size = i2d_ASN1_TYPE(typed, &der);
    ASN1_TYPE_free(typed);
    std::string text = "#" + hex({der, static_cast<std::size_t>(std::max(size, 0))});
    OPENSSL_free(der);
    return text;
}

std::string escaped(std::string_view value) {
    const auto is_blank = [](char c) { return c == ' ' || c == '\r'; };
    std::size_t begin = 0;
    while (begin < value.size() && is_blank(value[begin])) ++begin;
    std::size_t end = value.size();
    while (end > begin && is_blank(value[end - 1])) --end;
    std::string text;
    for (std::size_t at = 0; at < value.size(); ++at) {
        const char c = value[at];
        if (c == '\0') {
            text += "\\00";
            continue;
        }
        const bool is_special = std::string_view(",=+<>#;\"\\").find(c) != std::string_view::npos;
        if (is_special || at < begin || at >= end) text += '\\';
        text += c;
    }
    return text;
}

std::string value_text(const ASN1_STRING& value) {
    std::uint8_t* utf8 = nullptr;
    const int size = ASN1_STRING_to_UTF8(&utf8, &value);
    if (size < 0) return hex_of(value);
    std::string text =
        escaped({reinterpret_cast<const char*>(utf8), static_cast<std::size_t>(size)});
    OPENSSL_free(utf8);
    return text;
}

std::string entry_text(const X509_NAME_ENTRY& entry) {
    const ASN1_OBJECT* const kind = X509_NAME_ENTRY_get_object(&entry);
    const ASN1_STRING& value = *X509_NAME_ENTRY_get_data(&entry);
    const std::string_view name = name_of(OBJ_obj2nid(kind));
    if (!name.empty()) {
        return std::string(name) + "=" +
               (is_text(ASN1_STRING_type(&value)) ? value_text(value) : hex_of(value));
    }
    std::array<char, 128> number{};
    OBJ_obj2txt(number.data(), static_cast<int>(number.size()), kind, 1);
    return number.data() + ("=" + hex_of(value));
}

}  // namespace

std::string subject_text(const x509_st& certificate) {
    const X509_NAME* const subject = X509_get_subject_name(&certificate);
    std::string text;
    int before = -1;
    // RDNs are written in reverse order. The attributes of one RDN keep their order, joined by "+".
    const int count = X509_NAME_entry_count(subject);
    for (int end = count; end > 0;) {
        int begin = end - 1;
        const int set = X509_NAME_ENTRY_set(X509_NAME_get_entry(subject, begin));
        while (begin > 0 && X509_NAME_ENTRY_set(X509_NAME_get_entry(subject, begin - 1)) == set) {
            --begin;
        }
        for (int at = begin; at < end; ++at) {
            if (!text.empty()) text += set == before ? '+' : ',';
            text += entry_text(*X509_NAME_get_entry(subject, at));
            before = set;
        }
        end = begin;
    }
    return text;
}

}  // namespace dlog::tls
