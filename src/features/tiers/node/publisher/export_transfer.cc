#include "tiers/node/publisher/export_transfer.h"

#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "codec/crc32c.h"
#include "tiers/node/manager/tier_store.h"
#include "tiers/node/publisher/table_location.h"

namespace dlog::publisher {

using port::Task;

namespace {

/// These limits keep a table's totals far from overflow.
constexpr std::int64_t kExportBytesMax = std::int64_t{1} << 40;
constexpr std::int64_t kExportRowsMax = std::int64_t{1} << 40;
/// Parsing takes up to 64 times this much memory. A file with a larger footer gets no bounds.
constexpr std::size_t kParsedFooterBytesMax = 1 << 20;

std::unexpected<std::string> builder_failure(std::string_view reason) {
    constexpr std::size_t kReasonBytesMax = 500;
    return unexpected("the column builder failed: " + printable(reason.substr(0, kReasonBytesMax)));
}

/// `tail` is the end of a file that is said to have `row_count` rows.
std::optional<iceberg::Footer> footer_in(std::string_view tail, std::int64_t row_count) {
    if (tail.size() < iceberg::kTrailerBytes) return std::nullopt;
    const auto length = iceberg::footer_bytes(tail.substr(tail.size() - iceberg::kTrailerBytes));
    tail.remove_suffix(iceberg::kTrailerBytes);
    if (length > kParsedFooterBytesMax) return iceberg::Footer{.row_count = row_count};
    if (!length || *length > tail.size()) return std::nullopt;
    auto footer = iceberg::parse_footer(tail.substr(tail.size() - *length));
    return footer && footer->row_count == row_count ? footer : std::nullopt;
}

}  // namespace

ExportTransfer::ExportTransfer(Context& context, TopicId topic,
                               const columnar::ExportRequest& request,
                               std::function<bool()> is_wanted)
    : context_(context),
      topic_(topic),
      is_wanted_(std::move(is_wanted)),
      copy_(context.core, context.access,
            {.privileges = {},
             .topic = request.topic,
             .topic_id = request.topic_id,
             .version = request.text()}) {}

ExportTransfer::~ExportTransfer() {
    std::erase(context_.exporters, topic_);
    context_.changed.notify_all();
}

Task<Result<std::optional<Buffer>>> ExportTransfer::next_chunk() {
    while (is_wanted_()) {
        auto chunk = co_await copy_.next();
        if (!chunk)
            co_return builder_failure("it exited, or dropped the file during a slow upload");
        if (!*chunk || !(*chunk)->empty()) co_return *std::move(chunk);
    }
    co_return unexpected("the export was cancelled");
}

Task<Result<columnar::ExportResponse>> ExportTransfer::start() {
    context_.exporters.push_back(topic_);
    while (is_wanted_() && context_.exporters.front() != topic_) co_await context_.changed.wait();
    if (is_wanted_() && !co_await copy_.find())
        co_return builder_failure("it did not accept the job; see the node's log");
    DLOG_CO_TRY_ASSIGN(const auto head, co_await next_chunk());
    const std::string_view text = head ? as_text(head->view()) : "it sent no response";
    auto response = columnar::parse_export_response(text);
    if (!response) co_return builder_failure(text);
    if (response->bytes > kExportBytesMax || response->row_count > kExportRowsMax)
        co_return builder_failure("its file is too large");
    response_ = *std::move(response);
    co_return response_;
}

Task<Result<iceberg::Footer>> ExportTransfer::copy_to(objects::Writer* writer) {
    constexpr auto kTailBytes = std::int64_t{kParsedFooterBytesMax + iceberg::kTrailerBytes};
    std::int64_t left = response_.bytes;
    std::uint32_t checksum = 0;
    std::string tail;
    while (left >= 0) {
        DLOG_CO_TRY_ASSIGN(const auto chunk, co_await next_chunk());
        if (!chunk) break;
        left -= static_cast<std::int64_t>(chunk->size());
        checksum = codec::extend_crc32c(checksum, chunk->view());
        if (left < kTailBytes) tail += as_text(chunk->view());
        DLOG_CO_TRY(from_store(co_await writer->write({*chunk})));
    }
    if (left != 0 || checksum != response_.checksum)
        co_return builder_failure("its file arrived incomplete or damaged");
    std::optional<iceberg::Footer> footer;
    co_await context_.core.ports.spawn.offload(
        [&] { footer = footer_in(tail, response_.row_count); });
    if (!footer) co_return builder_failure("its file has no valid Parquet footer");
    co_return *std::move(footer);
}

Task<Result<iceberg::DataFile>> ExportTransfer::upload(std::string name) {
    if (response_.row_count == 0) co_return iceberg::DataFile();
    objects::Store& store = *tiermanager::store_of(context_.core);
    DLOG_CO_TRY_ASSIGN(
        const objects::WriterPtr writer,
        from_store(co_await store.create(prefix_of(context_.core, topic_) + name, {})));
    auto footer = co_await copy_to(writer.get());
    if (!footer) {
        co_await writer->abort();
        co_return unexpected(std::move(footer.error()));
    }
    DLOG_CO_TRY(from_store(co_await writer->commit()));
    co_return iceberg::DataFile{std::move(name), response_.bytes, *std::move(footer)};
}

}  // namespace dlog::publisher
