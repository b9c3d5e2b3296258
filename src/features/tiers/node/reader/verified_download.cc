#include "tiers/node/reader/verified_download.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "merkle/blake3.h"

namespace dlog::tierreader {

using port::Task;

namespace {

/// Less than this is hashed on the event loop, and more in steps of this size: about 0.1 ms.
constexpr std::size_t kHashStepBytes = 256 << 10;

unexpected<objects::Error> corrupt_object(const objects::Store& store, const std::string& name,
                                          const std::string& problem) {
    return unexpected(objects::Error{
        .fault = objects::Fault::kInvalid,
        .text = "the object " + name + " in " + store.location() + " is corrupt: " + problem,
        .hint = "Restore it from an earlier version or a backup of the object store."});
}

/// The text of a store's error need not contain the name, for example if it cannot connect.
unexpected<objects::Error> unreadable_object(const std::string& name, objects::Error error) {
    if (!error.text.contains(name)) error.text = "cannot read " + name + ": " + error.text;
    return unexpected(std::move(error));
}

std::string range_text(const tiers::ObjectRange& range) {
    return "bytes " + std::to_string(range.position) + " to " +
           std::to_string(range.position + range.size_bytes);
}

std::string malformed_text(const tiers::ObjectRange& range, storage::Error error) {
    return range_text(range) + " cannot be decoded: " + std::string(storage::error_text(error));
}

Task<merkle::Hash> hash_in_pool(port::Spawn* spawn, Buffer bytes) {
    if (bytes.size() < kHashStepBytes) co_return merkle::blake3(bytes.view());
    merkle::Blake3 hasher;
    ByteView rest = bytes.view();
    co_await spawn->offload_steps([&hasher, &rest] {
        const std::size_t step = std::min(rest.size(), kHashStepBytes);
        hasher.update(rest.first(step));
        rest = rest.subspan(step);
        return !rest.empty();
    });
    co_return hasher.finish();
}

}  // namespace

Task<objects::Result<Buffer>> Downloader::bytes_of(std::string name,
                                                   tiers::ObjectRange range) const {
    objects::Result<Buffer> bytes = Buffer();
    if (range.size_bytes > 0) bytes = co_await store->read(name, range.position, range.size_bytes);
    if (!bytes) co_return unreadable_object(name, std::move(bytes.error()));
    if (bytes->size() != range.size_bytes) {
        co_return corrupt_object(*store, name, "it is truncated within " + range_text(range));
    }
    if (co_await hash_in_pool(spawn, *bytes) != range.hash) {
        co_return corrupt_object(*store, name, range_text(range) + " have the wrong hash");
    }
    co_return std::move(bytes);
}

Task<objects::Result<tiers::SegmentIndex>> Downloader::index(tiers::RemoteSegment segment) const {
    const std::string name = tiers::index_object_name(segment.id);
    const tiers::ObjectRange range = tiers::index_range(segment);
    DLOG_CO_TRY_ASSIGN(const Buffer bytes, co_await bytes_of(name, range));
    auto decoded = tiers::decode_index(segment, bytes.view());
    if (!decoded) co_return corrupt_object(*store, name, malformed_text(range, decoded.error()));
    co_return *std::move(decoded);
}

Task<objects::Result<Buffer>> Downloader::chunk(tiers::SegmentId id,
                                                const tiers::SegmentIndex* index,
                                                std::size_t number) const {
    const std::string name = tiers::log_object_name(id);
    const tiers::ObjectRange range = index->chunks[number].range;
    DLOG_CO_TRY_ASSIGN(Buffer bytes, co_await bytes_of(name, range));
    // A segment of another cluster may have correct hashes of malformed batches.
    if (const auto checked = tiers::check_batches(*index, number, bytes.view()); !checked) {
        co_return corrupt_object(*store, name, malformed_text(range, checked.error()));
    }
    co_return bytes;
}

Task<objects::Result<storage::CommitPage>> Downloader::commit_page(tiers::SegmentId id,
                                                                   tiers::Section section) const {
    const std::string name = tiers::index_object_name(id);
    DLOG_CO_TRY_ASSIGN(const Buffer bytes, co_await bytes_of(name, section.range));
    auto page = tiers::decode_commit_page(section, bytes.view());
    if (!page) co_return corrupt_object(*store, name, malformed_text(section.range, page.error()));
    co_return *std::move(page);
}

Task<objects::Result<void>> Downloader::check_end(std::string name,
                                                  std::uint64_t size_bytes) const {
    // The range includes the last byte, because stores differ on reads that begin at the end.
    const std::uint64_t last = std::max<std::uint64_t>(size_bytes, 1) - 1;
    auto bytes = co_await store->read(name, last, 2);
    if (!bytes) co_return unreadable_object(name, std::move(bytes.error()));
    if (last + bytes->size() == size_bytes) co_return objects::Result<void>();
    co_return corrupt_object(*store, name, "its size is not " + std::to_string(size_bytes));
}

Task<objects::Result<void>> Downloader::verify(tiers::RemoteSegment segment) const {
    DLOG_CO_TRY_ASSIGN(const tiers::SegmentIndex contents, co_await index(segment));
    for (const tiers::Section& section : contents.sections) {
        if (section.kind == tiers::SectionKind::kCommitPage) {
            DLOG_CO_TRY(co_await commit_page(segment.id, section));
        } else {
            DLOG_CO_TRY(co_await bytes_of(tiers::index_object_name(segment.id), section.range));
        }
    }
    for (std::size_t number = 0; number < contents.chunks.size(); ++number) {
        DLOG_CO_TRY(co_await chunk(segment.id, &contents, number));
    }
    DLOG_CO_TRY(co_await check_end(tiers::index_object_name(segment.id), segment.meta_bytes));
    co_return co_await check_end(tiers::log_object_name(segment.id), segment.log_bytes);
}

}  // namespace dlog::tierreader
