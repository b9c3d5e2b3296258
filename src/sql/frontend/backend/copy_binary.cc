#include "backend/copy_binary.h"

#include "backend/values.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "pgtypes/fields.h"

namespace dlog::backend {

namespace {

constexpr std::size_t kSignatureBytes = 11;
constexpr std::size_t kCopyRowBytesMax = std::size_t{64} << 20;

std::unexpected<contract::Error> malformed(std::string message) {
    return contract::fail(sqlstate::kBadCopyFileFormat, std::move(message));
}

}  // namespace

contract::Result<void> BinaryCopyReader::feed(std::string_view bytes, std::vector<Value>& values) {
    unread_ += bytes;
    std::string_view rest = unread_;
    while (!rest.empty()) {
        if (place_ == Place::kEnd) return malformed("received copy data after EOF marker");
        DLOG_TRY_ASSIGN(const std::size_t taken,
                        place_ == Place::kHead ? take_head(rest) : take_row(rest, values));
        if (taken == 0) break;
        rest.remove_prefix(taken);
    }
    unread_.erase(0, unread_.size() - rest.size());
    if (unread_.size() <= kCopyRowBytesMax) return {};
    return contract::fail(sqlstate::kProgramLimitExceeded, "a row is longer than 64 MiB");
}

contract::Result<void> BinaryCopyReader::finish() const {
    if (place_ == Place::kHead) return malformed("COPY file signature not recognized");
    if (!unread_.empty()) return malformed("unexpected EOF in COPY data");
    return {};
}

contract::Result<std::size_t> BinaryCopyReader::take_head(std::string_view bytes) {
    if (!kBinaryCopyHead.starts_with(bytes.substr(0, kSignatureBytes))) {
        return malformed("COPY file signature not recognized");
    }
    pgtypes::FieldReader head(bytes);
    (void)head.take(kSignatureBytes);
    const auto flags = head.get<std::uint32_t>();
    (void)head.take(head.get<std::uint32_t>());
    if (head.has_failed()) return 0;
    if (flags >> 16 != 0) return malformed("unrecognized critical flags in COPY file header");
    place_ = Place::kRows;
    return bytes.size() - head.left();
}

contract::Result<std::size_t> BinaryCopyReader::take_row(std::string_view bytes,
                                                         std::vector<Value>& values) {
    if (bytes.starts_with(kBinaryCopyEnd)) {
        place_ = Place::kEnd;
        return kBinaryCopyEnd.size();
    }
    pgtypes::FieldReader row(bytes);
    const std::size_t count = row.get<std::uint16_t>();
    if (row.has_failed()) return 0;
    if (count != oids_.size()) {
        return malformed("row field count is " + std::to_string(count) + ", expected " +
                         std::to_string(oids_.size()));
    }
    pgtypes::FieldReader ahead = row;
    for (std::size_t at = 0; at < count; ++at) (void)ahead.take_sized();
    if (ahead.has_failed()) return 0;
    const std::size_t before = values.size();
    for (const std::int32_t oid : oids_) {
        values.emplace_back();
        const auto value = row.take_sized();
        if (!value) continue;
        auto text = text_of_binary(oid, *value, encoding_);
        if (!text) values.resize(before);
        DLOG_TRY_ASSIGN(values.back(), std::move(text));
    }
    return bytes.size() - row.left();
}

}  // namespace dlog::backend
