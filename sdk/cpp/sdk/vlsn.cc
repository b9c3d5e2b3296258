#include "dlog/vlsn.h"

#include <utility>

#include "base/result.h"
#include "primitives/vlsn.h"
#include "sdk/convert.h"
#include "sdk/primitive_error.h"

namespace dlog {

Result<std::int64_t> VlsnWriter::send(Bytes key, Bytes value, HeaderList headers) {
    if (partition_count_ < 1 || next_ < 0) {
        return std::unexpected(sdk::error_of(
            ErrorKind::kInvalidRange,
            "a VLSN writer needs at least one partition, and a first number of at least 0"));
    }
    if (next_ == INT64_MAX)
        return std::unexpected(sdk::error_of(ErrorKind::kOverflow, "the writer has no VLSN left"));
    const std::string vlsn = primitives::vlsn_text(next_, name_);
    std::vector<Header> all(headers.begin(), headers.end());
    all.push_back({primitives::kVlsnHeader, vlsn});
    DLOG_TRY(producer_.send(
        {.topic = topic_,
         .key = key,
         .value = value,
         .headers = all,
         .partition = primitives::vlsn_partition(next_, sdk::view_of(key), partition_count_)}));
    return next_++;
}

struct VlsnReader::State : primitives::VlsnOrder<OrderedRecord> {
    using VlsnOrder::VlsnOrder;
};

VlsnReader::VlsnReader(std::size_t pending_max) : state_(std::make_unique<State>(pending_max)) {}
VlsnReader::VlsnReader(VlsnReader&& other) noexcept = default;
VlsnReader& VlsnReader::operator=(VlsnReader&& other) noexcept = default;
VlsnReader::~VlsnReader() = default;

void VlsnReader::resume(std::string_view writer, std::int64_t number) {
    state_->resume(writer, number);
}

Result<std::vector<OrderedRecord>> VlsnReader::add(const Record& record) {
    const auto copy_of = [](const Bytes& bytes) {
        return bytes.is_null() ? std::nullopt : std::optional(std::string(bytes.text()));
    };
    OrderedRecord copy{record.partition,    record.offset,         record.timestamp,
                       copy_of(record.key), copy_of(record.value), {}};
    std::optional<std::string_view> vlsn;
    for (Headers rest = record.headers; rest.count() > 0;) {
        const Header header = rest.next();
        if (header.key == primitives::kVlsnHeader) vlsn = header.value.text();
        copy.headers.emplace_back(header.key, copy_of(header.value));
    }
    std::vector<OrderedRecord> ready;
    if (!vlsn) {
        ready.push_back(std::move(copy));
    } else if (const auto added = state_->add(*vlsn, std::move(copy), ready); !added) {
        return sdk::unexpected_of(added.error());
    }
    return ready;
}

std::vector<OrderedRecord> VlsnReader::skip_gaps() {
    std::vector<OrderedRecord> ready;
    state_->skip_gaps(ready);
    return ready;
}

std::size_t VlsnReader::pending() const {
    return state_->pending();
}

}  // namespace dlog
