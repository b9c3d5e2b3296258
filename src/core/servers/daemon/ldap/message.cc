#include "daemon/ldap/message.h"

#include <utility>

#include "base/assert.h"
#include "daemon/ldap/ber.h"

namespace dlog::ldap {

namespace {

constexpr std::uint8_t kBindRequest = 0x60;
constexpr std::uint8_t kSearchRequest = 0x63;
constexpr std::uint8_t kExtendedRequest = 0x77;
/// The tag of both the password in a simple bind and the name in an extended request.
constexpr std::uint8_t kFirstChoice = 0x80;
constexpr std::int32_t kVersion = 3;
constexpr std::int32_t kWholeSubtree = 2;
constexpr std::int32_t kNeverDereference = 0;
constexpr std::int32_t kSearchSecondsMax = 5;
constexpr std::string_view kStartTls = "1.3.6.1.4.1.1466.20037";
constexpr std::string_view kNoAttributes = "1.1";

std::string message(std::int32_t id, std::uint8_t tag, std::string_view content) {
    return element(kSequence, number(kInteger, id) + element(tag, content));
}

using Parsed = std::expected<Response, std::string>;

Parsed read_entry(Response response, std::string_view content) {
    Elements parts(content);
    const auto name = parts.next(kOctets);
    const auto attributes = parts.next(kSequence);
    if (!name || !attributes) return std::unexpected("its entry is malformed");
    response.name = *name;
    Elements each(*attributes);
    while (!each.is_at_end()) {
        const auto attribute = each.next(kSequence);
        Elements halves(attribute.value_or(std::string_view()));
        const auto type = halves.next(kOctets);
        const auto values = halves.next(kSet);
        if (!type || !values) return std::unexpected("an attribute is malformed");
        Elements all(*values);
        while (!all.is_at_end()) {
            const auto value = all.next(kOctets);
            if (!value) return std::unexpected("a value is malformed");
            response.values.emplace_back(*value);
        }
    }
    return response;
}

Parsed read_result(Response response, std::string_view content) {
    Elements parts(content);
    const auto code = parts.next(kEnumerated);
    const auto number = code ? number_in(*code) : std::nullopt;
    const auto matched = parts.next(kOctets);
    const auto diagnostic = parts.next(kOctets);
    if (!number || !matched || !diagnostic) return std::unexpected("its result is malformed");
    response.code = static_cast<ResultCode>(*number);
    response.diagnostic = *diagnostic;
    return response;
}

}  // namespace

std::string bind_request(std::int32_t id, std::string_view name, std::string_view password) {
    DLOG_ASSERT(!name.empty() && !password.empty(), name.size(), password.size());
    return message(
        id, kBindRequest,
        number(kInteger, kVersion) + element(kOctets, name) + element(kFirstChoice, password));
}

std::string start_tls_request(std::int32_t id) {
    return message(id, kExtendedRequest, element(kFirstChoice, kStartTls));
}

std::string search_request(std::int32_t id, const Search& search) {
    const std::string_view attribute = search.attribute.empty() ? kNoAttributes : search.attribute;
    return message(id, kSearchRequest,
                   element(kOctets, search.base) + number(kEnumerated, kWholeSubtree) +
                       number(kEnumerated, kNeverDereference) +
                       number(kInteger, search.size_limit) + number(kInteger, kSearchSecondsMax) +
                       element(kBoolean, {"\0", 1}) + search.filter +
                       element(kSequence, element(kOctets, attribute)));
}

std::expected<Response, std::string> parse_response(std::string_view message) {
    Elements whole(message);
    const auto content = whole.next(kSequence);
    if (!content || !whole.is_at_end()) return std::unexpected("it is not an LDAP message");
    Elements parts(*content);
    const auto id_bytes = parts.next(kInteger);
    const auto id = id_bytes ? number_in(*id_bytes) : std::nullopt;
    const auto operation = parts.next();
    if (!id || !operation) return std::unexpected("it lacks an ID or an operation");
    Response response{.id = *id, .kind = static_cast<Kind>(operation->tag)};
    switch (response.kind) {
        case Kind::kEntry:
            return read_entry(std::move(response), operation->content);
        case Kind::kReference:
            return response;
        case Kind::kBound:
        case Kind::kSearchDone:
        case Kind::kExtended:
            return read_result(std::move(response), operation->content);
    }
    return std::unexpected("its type is unknown");
}

}  // namespace dlog::ldap
