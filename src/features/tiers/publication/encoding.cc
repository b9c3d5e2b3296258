// The stored form of the state, its pages and the pointer (docs/formats/iceberg.md). One list of
// members for each type drives both directions.

#include <algorithm>
#include <concepts>
#include <tuple>
#include <type_traits>
#include <utility>

#include "tiers/publication/history.h"
#include "tiers/segment_fields.h"

namespace dlog::publication {
namespace {

constexpr std::int64_t kEncodingVersion = 1;

template <class T, class Wanted>
concept Is = std::same_as<std::remove_const_t<T>, Wanted>;

template <class T>
auto members_of(T& v) {
    if constexpr (Is<T, iceberg::Field>) return std::tie(v.id, v.name, v.type, v.children);
    if constexpr (Is<T, iceberg::Schema>) return std::tie(v.id, v.fields);
    if constexpr (Is<T, iceberg::Totals>) return std::tie(v.files, v.rows, v.bytes);
    if constexpr (Is<T, iceberg::Bounds>) return std::tie(v.least, v.most);
    if constexpr (Is<T, iceberg::Manifest>)
        return std::tie(v.location, v.bytes, v.snapshot_id, v.oldest_id, v.added, v.existing);
    if constexpr (Is<T, iceberg::Snapshot>) {
        return std::tie(v.id, v.manifest_list, v.totals, v.end_offsets, v.schema_id, v.parent_id,
                        v.operation, v.added, v.deleted);
    }
    if constexpr (Is<T, File>) {
        return std::tie(v.partition, v.range.first, v.range.end, v.range.epoch, v.is_final,
                        v.data.location, v.data.bytes, v.data.footer.row_count,
                        v.data.footer.bounds);
    }
    if constexpr (Is<T, Entry>) return std::tie(v.file, v.snapshot_id);
    if constexpr (Is<T, Layer>) return std::tie(v.schema, v.is_keyed);
    if constexpr (Is<T, Reference>) return std::tie(v.name, v.hash);
    if constexpr (Is<T, Pointer>) return std::tie(v.state, v.metadata);
    if constexpr (Is<T, Page>) return std::tie(v.reference, v.manifest);
    if constexpr (Is<T, Snapshot>) return std::tie(v.metadata, v.objects);
    if constexpr (Is<T, State>)
        return std::tie(v.location, v.layers, v.pages, v.snapshots, v.schemas);
}

template <class T>
void put_value(tiers::FieldWriter& out, const T& value) {
    if constexpr (std::integral<T>) {
        out.word(static_cast<std::uint64_t>(value));
    } else if constexpr (Is<T, std::string>) {
        out.text(value);
    } else if constexpr (Is<T, merkle::Hash>) {
        out.hash(value);
    } else if constexpr (Is<T, FilePtr>) {
        put_value(out, *value);
    } else if constexpr (requires { value.second; }) {
        put_value(out, value.first);
        put_value(out, value.second);
    } else if constexpr (std::ranges::range<T>) {
        out.size(value.size());
        for (const auto& item : value) put_value(out, item);
    } else {
        std::apply([&](const auto&... member) { (put_value(out, member), ...); },
                   members_of(value));
    }
}

/// The nesting depth is bounded, because the bytes have the hash of a committed object.
template <class T>
void take_value(tiers::FieldReader& in, T& value) {
    if constexpr (std::integral<T>) {
        value = static_cast<T>(in.word());
    } else if constexpr (Is<T, std::string>) {
        value = in.text(INT32_MAX);
    } else if constexpr (Is<T, merkle::Hash>) {
        value = in.hash();
    } else if constexpr (Is<T, FilePtr>) {
        File file;
        take_value(in, file);
        value = std::make_shared<const File>(std::move(file));
    } else if constexpr (requires { typename T::mapped_type; }) {
        for (std::size_t left = in.count(1); left > 0; --left)
            take_value(in, value[static_cast<T::key_type>(in.word())]);
    } else if constexpr (std::ranges::range<T>) {
        value.resize(in.count(1));
        for (auto& item : value) take_value(in, item);
    } else {
        std::apply([&](auto&... member) { (take_value(in, member), ...); }, members_of(value));
    }
}

std::string encoded(const auto& value) {
    std::string bytes;
    tiers::FieldWriter out(bytes);
    out.number(kEncodingVersion);
    put_value(out, value);
    return bytes;
}

bool decode_into(ByteView bytes, auto& value) {
    tiers::FieldReader in(bytes);
    in.require(in.number() == kEncodingVersion);
    take_value(in, value);
    return in.result() && bytes.empty();
}

}  // namespace

std::string encode(const Pointer& pointer) {
    return encoded(pointer);
}

std::string encode(const State& state) {
    return encoded(state);
}

std::string encode(const Entries& entries) {
    return encoded(entries);
}

bool decode(ByteView bytes, Pointer& pointer) {
    return decode_into(bytes, pointer);
}

bool decode(ByteView bytes, State& state) {
    return decode_into(bytes, state) && state.layers.size() == state.pages.size();
}

bool load_page(ByteView bytes, Page& page) {
    const auto entries = std::make_shared<Entries>();
    page.entries = entries;
    return decode_into(bytes, *entries);
}

void index_files(State& state) {
    for (std::size_t i = 0; i < state.layers.size(); ++i) {
        auto& partitions = state.layers[i].partitions;
        for (const Page& page : state.pages[i]) {
            for (const Entry& entry : *page.entries) {
                const auto partition = static_cast<std::size_t>(entry.file->partition);
                partitions.resize(std::max(partitions.size(), partition + 1));
                partitions[partition].push_back(entry.file);
            }
        }
        for (std::vector<FilePtr>& files : partitions)
            std::ranges::sort(files, {}, [](const FilePtr& file) { return file->range.first; });
    }
}

}  // namespace dlog::publication
