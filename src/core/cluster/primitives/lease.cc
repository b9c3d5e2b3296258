#include "primitives/lease.h"

#include <string_view>

#include "base/result.h"
#include "base/text.h"

namespace dlog::primitives {

namespace {

Result<void> check_text(std::string_view field, std::string_view text, std::size_t least,
                        std::size_t most) {
    if (text.size() >= least && text.size() <= most && is_utf8(text) && !text.contains('\0'))
        return {};
    return fail(ErrorKind::kInvalid, "a lease's " + std::string(field) + " must be " +
                                         std::to_string(least) + " to " + std::to_string(most) +
                                         " bytes of UTF-8 without NUL");
}

}  // namespace

Result<void> check_request(const LeaseRequest& request) {
    if (request.operation < Operation::kAcquire || request.operation > Operation::kDescribe)
        return fail(ErrorKind::kInvalid, "the lease operation is unknown");
    DLOG_TRY(check_text("name", request.name, 1, kNameBytesMax));
    if (request.operation != Operation::kAcquire) return {};
    DLOG_TRY(check_text("holder", request.holder, 1, kNameBytesMax));
    DLOG_TRY(check_text("value", request.value, 0, kValueBytesMax));
    if (request.ttl >= kTtlMin && request.ttl <= kTtlMax) return {};
    return fail(ErrorKind::kInvalid, "a lease's TTL must be between 100 ms and 24 hours, not " +
                                         std::to_string(request.ttl.ms()) + " ms");
}

}  // namespace dlog::primitives
