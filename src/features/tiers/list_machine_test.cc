#include "tiers/list_machine.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "base/random.h"
#include "tiers/manifest.h"

namespace dlog::tiers {
namespace {

using enum ListOperation;
using Segments = std::vector<RemoteSegment>;

constexpr PartitionKey kListKey{{1, 2}, PartitionId(3)};

/// A list with its pages. Each change also passes through the encodings.
struct ListFixture {
    ListFixture() { REQUIRE(claim(1) == std::nullopt); }

    /// Returns the fault, or nullopt after a success.
    std::optional<ListFault> apply_request(const ListRequest& request) {
        REQUIRE(decode_request(as_bytes(encode_request(request))) == request);
        const auto next = apply(list, request, context);
        if (!next) return next.error();
        std::string encoded;
        put_list(encoded, *next);
        ByteView bytes = as_bytes(encoded);
        REQUIRE(take_list(bytes) == *next);
        list = *next;
        return std::nullopt;
    }
    /// Fills in what the current leader knows.
    std::optional<ListFault> send(ListRequest request) {
        request.key = kListKey;
        request.claim = list.claim;
        request.sequence = list.sequence;
        sent.push_back(request);
        return apply_request(request);
    }
    std::optional<ListFault> claim(std::int32_t epoch, std::int32_t rescue_term = -1) {
        return send(
            {.operation = kClaim, .leader = {LeaderEpoch(rescue_term), LeaderEpoch(epoch)}});
    }
    RemoteSegment segment(std::int64_t start, std::int64_t end, std::string cluster = "own") {
        return {.id = {.owner = {std::move(cluster), kListKey.topic, kListKey.partition},
                       .start = Offset(start),
                       .claim = list.claim,
                       .created = {5},
                       .random = ++last_random},
                .end = Offset(end),
                .log_bytes = 10,
                .max_timestamp = {end},
                .record_count = end - start};
    }
    std::optional<ListFault> add(Segments segments) {
        return send({.operation = kAdd, .segments = std::move(segments)});
    }
    Segments read(const ListPage& page) const {
        return decode_page(page, as_bytes(pages.at(page.random))).value();
    }
    Segments entries() const {
        Segments all;
        for (const ListPage& page : list.pages) std::ranges::copy(read(page), back_inserter(all));
        std::ranges::copy(list.recent, back_inserter(all));
        return all;
    }
    /// Returns the reference to the entries in [from, to), if a page has these and others.
    std::vector<ListPage> narrowed(Offset from, Offset to) const {
        for (ListPage page : list.pages) {
            Segments kept = read(page);
            const auto removed = std::erase_if(
                kept, [&](const auto& one) { return one.end <= from || one.start() >= to; });
            page.extent = extent_of(kept);
            if (removed > 0 && !kept.empty()) return {page};
        }
        return {};
    }
    std::optional<ListFault> move_to_pages(bool merges) {
        Segments moved = merges && !list.pages.empty() ? read(list.pages.back()) : Segments{};
        std::ranges::copy(list.recent, back_inserter(moved));
        ListRequest request{.operation = kMoveToPages};
        for (std::span left(moved); !left.empty();) {
            const auto share = left.first(std::min<std::size_t>(left.size(), 4));
            left = left.subspan(share.size());
            ListPage page{.claim = list.claim, .random = ++last_random};
            pages[page.random] = encode_page(share, page);
            request.pages.push_back(page);
        }
        return send(request);
    }
    /// Deletes the unlisted pages, and returns the random numbers of the unlisted segments.
    std::set<std::uint64_t> collect() {
        std::set<std::uint64_t> deleted;
        for (const Unlisted& one : list.unlisted) {
            if (one.segment) deleted.insert(one.segment->id.random);
            if (!one.page) continue;
            for (const RemoteSegment& entry : read(*one.page)) {
                if (entry.end > one.from && entry.start() < one.to) deleted.insert(entry.id.random);
            }
            if (!one.keeps_page) pages.erase(one.page->random);
        }
        REQUIRE(send({.operation = kCollected}) == std::nullopt);
        return deleted;
    }

    ListContext context{.cluster_id = "own", .now = {1000}, .delete_delay = milliseconds(60)};
    SegmentList list{.key = kListKey};
    std::map<std::uint64_t, std::string> pages;
    std::vector<ListRequest> sent;
    std::uint64_t last_random = 0;
};

TEST_CASE_FIXTURE(ListFixture, "a claim fences earlier leaders, also across an unclean recovery") {
    const ListRequest late{
        .operation = kAdd, .key = kListKey, .claim = list.claim, .segments = {segment(0, 5)}};
    CHECK(claim(1) == std::nullopt);
    CHECK(list.claim == late.claim);
    CHECK(claim(9) == std::nullopt);
    CHECK(apply_request(late) == ListFault::kFenced);
    CHECK_MESSAGE(add(late.segments) == ListFault::kConflict, "it may be deleted as an orphan");
    CHECK(claim(8) == ListFault::kFenced);
    CHECK(claim(7, 7) == std::nullopt);
    CHECK(claim(100) == ListFault::kFenced);
}

TEST_CASE_FIXTURE(ListFixture, "an add leaves no gap or overlap, and may be repeated (R-9620)") {
    CHECK(add({segment(1, 5)}) == ListFault::kConflict);
    const Segments first{segment(0, 5), segment(5, 9)};
    CHECK(add(first) == std::nullopt);
    const SegmentList before = list;
    CHECK(add(first) == std::nullopt);
    CHECK(add({segment(5, 9)}) == ListFault::kConflict);
    CHECK(add({segment(10, 12)}) == ListFault::kConflict);
    CHECK(add({segment(9, 10), segment(11, 12)}) == ListFault::kConflict);
    CHECK(list == before);

    CHECK(send({.operation = kTrim, .from = Offset(20)}) == std::nullopt);
    CHECK(add({segment(9, 20)}) == ListFault::kConflict);
    CHECK(add({segment(20, 25)}) == std::nullopt);
}

TEST_CASE_FIXTURE(ListFixture,
                  "objects are deletable only after a manifest without them and a delay") {
    REQUIRE(add({segment(0, 5, "other"), segment(5, 9), segment(9, 12)}) == std::nullopt);
    const ListRequest earlier{
        .operation = kManifestWritten, .key = kListKey, .sequence = list.sequence};
    REQUIRE(send({.operation = kTrim, .from = Offset(10)}) == std::nullopt);
    REQUIRE_MESSAGE(list.unlisted.size() == 1, "the other cluster's segment is never deleted");
    CHECK(list.unlisted[0].segment->start() == Offset(5));
    CHECK(apply_request(earlier) == std::nullopt);
    CHECK(list.needs_manifest());
    CHECK(next_collection(list) == std::nullopt);
    CHECK(send({.operation = kManifestWritten}) == std::nullopt);
    CHECK(next_collection(list) == Timestamp{1060});
}

TEST_CASE_FIXTURE(ListFixture, "the table pointer changes only from its parent, under the claim") {
    constexpr PartitionKey kFirst{kListKey.topic, PartitionId(0)};
    const auto set = [&](ClaimId claim, TablePointer table) {
        return apply_request(
            {.operation = kSetTable, .key = list.key, .claim = claim, .table = std::move(table)});
    };
    CHECK(set(list.claim, {1, "a"}) == ListFault::kConflict);
    list.key = kFirst;
    const std::int64_t sequence = list.sequence;
    CHECK(set(list.claim, {1, "a"}) == std::nullopt);
    CHECK(set(list.claim, {1, "a"}) == std::nullopt);
    CHECK(set(list.claim, {1, "b"}) == ListFault::kConflict);
    CHECK(set(list.claim, {3, "b"}) == ListFault::kConflict);
    CHECK(set(list.claim - 1, {2, "b"}) == ListFault::kFenced);
    CHECK((list.table == TablePointer{1, "a"} && list.sequence == sequence));
    CHECK(!apply_request({.operation = kDisable, .key = kFirst, .claim = list.claim}));
    CHECK(set(list.claim, {2, "b"}) == ListFault::kRetired);
    CHECK(list.table == TablePointer{1, ""});
}

TEST_CASE_FIXTURE(ListFixture, "a retired list stays until its objects are gone") {
    REQUIRE(add({segment(0, 5)}) == std::nullopt);
    ListOperation operation = kDisable;
    SUBCASE("tiering is turned off") {}
    SUBCASE("the topic is deleted") {
        operation = kDelete;
    }
    REQUIRE(send({.operation = operation}) == std::nullopt);
    const ListRequest retire = sent.back();
    CHECK(claim(2) == ListFault::kRetired);
    CHECK(add({segment(0, 5)}) == ListFault::kRetired);
    CHECK(send({.operation = kPurged}) == ListFault::kConflict);
    CHECK(send({.operation = kManifestWritten}) == std::nullopt);
    CHECK(collect().size() == 1);
    CHECK(next_collection(list) == Timestamp{1060});
    CHECK(send({.operation = kPurged}) == std::nullopt);
    CHECK((list.sequence == 0) == (operation == kDelete));
    CHECK(claim(1) == std::nullopt);
    if (operation == kDisable) CHECK(apply_request(retire) == ListFault::kFenced);
}

TEST_CASE_FIXTURE(ListFixture, "a topic that an unclean recovery has lost keeps its objects") {
    REQUIRE(add({segment(0, 5)}) == std::nullopt);
    context.metadata_recoveries = 1;
    CHECK(send({.operation = kDelete}) == std::nullopt);
    CHECK(list == SegmentList{.key = kListKey});
}

TEST_CASE_FIXTURE(ListFixture, "a full list rejects additions, but can still be trimmed") {
    Segments all;
    for (std::int64_t i = 0; i < std::int64_t{kListItemsMax}; ++i) all.push_back(segment(i, i + 1));
    REQUIRE(add(all) == std::nullopt);
    CHECK(add({segment(list.end.value, list.end.value + 1)}) == ListFault::kFull);
    CHECK(send({.operation = kTrim, .from = Offset(7)}) == std::nullopt);
}

/// The model is a plain vector of segments, and the set of those that have left it.
struct ListModel : ListFixture {
    explicit ListModel(std::uint64_t seed) : random(seed) {}

    Segments fresh(Offset from, std::int64_t count) {
        Segments segments;
        for (std::int64_t start = from.value; count > 0; --count) {
            segments.push_back(segment(start, start + random.between(1, 3)));
            start = segments.back().end.value;
        }
        return segments;
    }
    void remove_if(auto is_removed) {
        for (const RemoteSegment& one : model) {
            if (is_removed(one)) garbage.insert(one.id.random);
        }
        std::erase_if(model, is_removed);
    }
    void replace_tail() {
        const Offset from(
            random.between(std::max<std::int64_t>(list.start.value - 1, 0), list.end.value + 1));
        const bool is_all = from <= list.start;
        const bool is_valid = is_all || std::ranges::count(model, from, &RemoteSegment::end) == 1;
        const Segments added = fresh(from, random.between(0, 3));
        const auto fault = send({.operation = kReplaceTail,
                                 .from = from,
                                 .pages = is_all ? std::vector<ListPage>{} : narrowed({}, from),
                                 .segments = added});
        REQUIRE(!fault == is_valid);
        if (fault) {
            sent.pop_back();
            return;
        }
        remove_if([&](const RemoteSegment& one) { return is_all || one.end > from; });
        std::ranges::copy(added, back_inserter(model));
        // A trim of the same leader cannot arrive after its start was lowered.
        std::erase_if(sent, [](const ListRequest& one) { return one.operation == kTrim; });
    }
    void step() {
        const std::uint64_t choice = random.below(16);
        if (choice < 6) {
            const Segments added = fresh(list.end, random.between(1, 4));
            REQUIRE(add(added) == std::nullopt);
            std::ranges::copy(added, back_inserter(model));
        } else if (choice < 9 && !list.recent.empty()) {
            REQUIRE(move_to_pages(random.chance(1, 2)) == std::nullopt);
        } else if (choice < 11) {
            const Offset start = list.start + random.between(0, 7);
            REQUIRE(send({.operation = kTrim,
                          .from = start,
                          .pages = narrowed(start, Offset(INT64_MAX))}) == std::nullopt);
            remove_if([&](const RemoteSegment& one) { return one.end <= start; });
        } else if (choice == 11) {
            replace_tail();
        } else if (choice == 12) {
            REQUIRE(claim(list.leader.epoch.value + 1) == std::nullopt);
        } else if (choice == 13) {
            REQUIRE(collect() == std::exchange(garbage, {}));
            REQUIRE(pages.size() == list.pages.size());
        } else {
            // A delayed copy of a recent request changes nothing.
            const SegmentList before = list;
            const std::size_t age = random.below(std::min<std::size_t>(sent.size(), 8));
            (void)apply_request(sent[sent.size() - 1 - age]);
            REQUIRE(list == before);
        }
    }

    Random random;
    Segments model;
    std::set<std::uint64_t> garbage;
};

TEST_CASE("a list equals a plain vector, and unlists exactly the segments that leave it") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        CAPTURE(seed);
        ListModel test(seed);
        for (int i = 0; i < 200; ++i) {
            test.step();
            REQUIRE(test.entries() == test.model);
            if (!test.model.empty()) REQUIRE(test.list.total() == extent_of(test.model));
        }
    }
}

TEST_CASE_FIXTURE(ListFixture, "a page or manifest is rejected after any change or truncation") {
    REQUIRE(add({segment(0, 5), segment(5, 9)}) == std::nullopt);
    REQUIRE(move_to_pages(false) == std::nullopt);
    const auto check = [](const std::string& object, auto decode) {
        REQUIRE(decode(as_bytes(object)));
        for (std::size_t i = 0; i < object.size(); ++i) {
            std::string changed = object;
            changed[i] ^= 1;
            CHECK(!decode(as_bytes(changed)));
            CHECK(!decode(as_bytes(object).first(i)));
        }
    };
    check(pages.begin()->second, [&](ByteView bytes) { return decode_page(list.pages[0], bytes); });
    const PartitionManifest partition{.written = {7}, .list = list};
    check(encode_manifest("name", partition),
          [](ByteView bytes) { return decode_partition_manifest("name", bytes); });
    const TopicManifest topic{.name = "orders",
                              .partition_count = 2,
                              .start_offsets = {Offset(4)},
                              .settings = {{"a", "b"}, {"c", ""}},
                              .inherited = {{"d", "e"}}};
    const std::string encoded = encode_manifest("name", topic);
    check(encoded, [](ByteView bytes) { return decode_topic_manifest("name", bytes); });
    CHECK(decode_topic_manifest("name", as_bytes(encoded)) == topic);
    CHECK(!decode_topic_manifest("another name", as_bytes(encoded)));
}

TEST_CASE("only the name that a manifest version has is parsed") {
    const ManifestVersion version{ClaimId(10), 2, 0xab};
    CHECK(parse_manifest_name("p/", manifest_name("p/", version)) == version);
    for (const char* name : {"p/10.2.ab", "p/-1.2.00000000000000ab", "q/10.2.00000000000000ab"}) {
        CHECK(parse_manifest_name("p/", name) == std::nullopt);
    }
}

}  // namespace
}  // namespace dlog::tiers
