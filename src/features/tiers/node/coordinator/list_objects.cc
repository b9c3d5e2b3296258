#include "tiers/node/coordinator/list_objects.h"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

#include "base/format_version.h"
#include "base/parse_number.h"
#include "base/result.h"

namespace dlog::tiercoordinator {
namespace {

/// A writer leaves at most one invalid manifest for each failed attempt, so this is generous.
constexpr std::size_t kSkippedManifestsMax = 1'000;
constexpr int kManifestListingsMax = 8;

objects::Error invalid_object(const objects::Store& store, const std::string& name,
                              storage::Error error) {
    return {.fault = objects::Fault::kInvalid,
            .text = "cannot read " + name + " in " + store.location() + ": " +
                    std::string(storage::error_text(error)),
            .hint = error == storage::Error::kBadVersion
                        ? std::string(kOtherFormatHint)
                        : "restore the object from an earlier version or a copy of the store"};
}

/// An encrypted store detects a torn object before its checksum can.
bool is_torn(const objects::Error& error) {
    return error.fault == objects::Fault::kInvalid &&
           error.text.starts_with("the encrypted object");
}

template <class Manifest>
using Decode = storage::Result<Manifest> (*)(std::string_view name, ByteView bytes);

/// Fails with kNotFound if a listed manifest has been removed.
template <class Manifest>
port::Task<objects::Result<Newest<Manifest>>> read_listed(objects::Store* store, std::string prefix,
                                                          Decode<Manifest> decode) {
    Newest<Manifest> newest;
    DLOG_CO_TRY_ASSIGN(newest.listed, co_await list_versions(store, prefix));
    for (const tiers::ManifestVersion& version : newest.listed) {
        if (newest.skipped.size() == kSkippedManifestsMax) break;
        const std::string name = tiers::manifest_name(prefix, version);
        const auto bytes = co_await store->get(name, tiers::kManifestBytesMax);
        if (!bytes && bytes.error().fault != objects::Fault::kTooLarge && !is_torn(bytes.error())) {
            co_return unexpected(bytes.error());
        }
        auto manifest = decode(name, bytes ? bytes->view() : ByteView{});
        if (manifest) {
            newest.manifest = *std::move(manifest);
            newest.name = name;
            newest.version = version;
            break;
        }
        if (manifest.error() != storage::Error::kBadChecksum) {
            co_return unexpected(invalid_object(*store, name, manifest.error()));
        }
        newest.skipped.push_back(name);
    }
    co_return newest;
}

template <class Manifest>
port::Task<objects::Result<Newest<Manifest>>> read_newest(objects::Store* store, std::string prefix,
                                                          Decode<Manifest> decode) {
    for (int listings = 1;; ++listings) {
        auto newest = co_await read_listed(store, prefix, decode);
        // A listing is not atomic, so it can miss both a new manifest and the one that it replaces.
        const bool repeats = newest ? !newest->manifest && listings == 1
                                    : newest.error().fault == objects::Fault::kNotFound;
        if (!repeats || listings == kManifestListingsMax) co_return newest;
    }
}

}  // namespace

port::Task<objects::Result<std::vector<tiers::ManifestVersion>>> list_versions(
    objects::Store* store, std::string prefix) {
    DLOG_CO_TRY_ASSIGN(const auto entries, co_await store->list(prefix));
    std::vector<tiers::ManifestVersion> versions;
    for (const objects::Entry& entry : entries) {
        if (const auto one = tiers::parse_manifest_name(prefix, entry.name))
            versions.push_back(*one);
    }
    std::ranges::sort(versions, std::greater());
    co_return versions;
}

port::Task<objects::Result<Newest<tiers::PartitionManifest>>> read_partition_manifest(
    objects::Store* store, tiers::Owner owner) {
    return read_newest(store, tiers::partition_manifest_prefix(owner),
                       &tiers::decode_partition_manifest);
}

port::Task<objects::Result<Newest<tiers::TopicManifest>>> read_topic_manifest(
    objects::Store* store, std::string cluster_id, TopicId topic) {
    return read_newest(store, tiers::topic_manifest_prefix(cluster_id, topic),
                       &tiers::decode_topic_manifest);
}

port::Task<objects::Result<std::vector<tiers::RemoteSegment>>> read_page(objects::Store* store,
                                                                         tiers::Owner owner,
                                                                         tiers::ListPage page) {
    const std::string name = tiers::page_object_name(owner, page);
    DLOG_CO_TRY_ASSIGN(const Buffer bytes, co_await store->read(name, 0, page.size_bytes + 1));
    auto segments = tiers::decode_page(page, bytes.view());
    if (!segments) co_return unexpected(invalid_object(*store, name, segments.error()));
    co_return *std::move(segments);
}

std::string newer_manifest_error(const objects::Store& store, const tiers::Owner& owner,
                                 const tiers::SegmentList& list,
                                 const std::vector<tiers::ManifestVersion>& versions) {
    const auto newer = std::ranges::find_if(versions, [&](const tiers::ManifestVersion& version) {
        return version.claim > list.claim || version.sequence > list.sequence;
    });
    if (newer == versions.end()) return {};
    return tiers::manifest_name(tiers::partition_manifest_prefix(owner), *newer) + " in " +
           store.location() +
           " is newer than the remote segment list: __tiers has lost records, or a copy of this "
           "cluster uses the same store; nothing is uploaded or deleted; run dlog tier recover on "
           "another cluster, or "
           "delete that object to keep the current list";
}

port::Task<objects::Result<void>> write_pin(objects::Store* store, tiers::Owner owner, Offset end,
                                            std::string holder) {
    const std::string text = "The cluster " + holder + " has recovered these remote segments.\n";
    co_return co_await store->put(std::string(kPinsPrefix) + tiers::object_prefix(owner) +
                                      std::to_string(end.value) + '.' + holder,
                                  Buffer::copy_of(as_bytes(text)));
}

port::Task<objects::Result<Offset>> read_pinned_end(objects::Store* store, tiers::Owner owner) {
    const std::string prefix = std::string(kPinsPrefix) + tiers::object_prefix(owner);
    DLOG_CO_TRY_ASSIGN(const auto pins, co_await store->list(prefix));
    Offset highest;
    for (const objects::Entry& pin : pins) {
        const std::string_view name = std::string_view(pin.name).substr(prefix.size());
        std::int64_t end = 0;
        if (parse_into(name.substr(0, name.find('.')), end))
            highest = std::max(highest, Offset(end));
    }
    co_return highest;
}

}  // namespace dlog::tiercoordinator
