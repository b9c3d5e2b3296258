#include "wire/ipc/shm/page.h"

#include <doctest/doctest.h>

#include <atomic>
#include <memory>
#include <thread>

#include "wire/ipc/shm/note.h"

namespace dlog::shm {
namespace {

constexpr TopicId kOrders{7, 42};

TEST_CASE("a range counts for its topic until its time") {
    const auto page = std::make_unique<Page>();
    CHECK_FALSE(page->read(kOrders, 0, Instant{1}).has_value());
    const Range range{.topic = kOrders, .first = 3, .end = 9, .epoch = 2, .until = Instant{100}};
    page->write(range);
    CHECK(page->read(kOrders, 0, Instant{99}) == range);
    CHECK_FALSE(page->read(kOrders, 0, Instant{100}).has_value());

    TopicId other{8, 0};
    while (Page::place_of(other, 0) != Page::place_of(kOrders, 0)) ++other.low;
    CHECK_FALSE(page->read(other, 0, Instant{1}).has_value());
    page->write({.topic = other, .until = kNever});
    CHECK_FALSE(page->read(kOrders, 0, Instant{1}).has_value());
}

TEST_CASE("each partition of a topic has its own range") {
    const auto page = std::make_unique<Page>();
    page->write({.topic = kOrders, .end = 5, .partition = 0, .until = kNever});
    page->write({.topic = kOrders, .end = 8, .partition = 1, .until = kNever});
    CHECK(page->read(kOrders, 0, Instant{1})->end == 5);
    CHECK(page->read(kOrders, 1, Instant{1})->end == 8);
    CHECK_FALSE(page->read(kOrders, Page::kPlaces, Instant{1}).has_value());
}

TEST_CASE("a reader never finds a range that is half written") {
    const auto page = std::make_unique<Page>();
    std::atomic<bool> has_ended = false;
    const std::jthread writer([&] {
        for (std::int64_t i = 0; i < 300'000; ++i) {
            page->write(
                {.topic = kOrders, .first = i, .end = i, .record_count = i, .until = kNever});
        }
        has_ended = true;
    });
    int torn = 0;
    while (!has_ended) {
        const auto range = page->read(kOrders, 0, Instant{1});
        if (range && (range->first != range->end || range->end != range->record_count)) ++torn;
    }
    CHECK(torn == 0);
    CHECK(page->read(kOrders, 0, Instant{1})->end == 299'999);
}

TEST_CASE("a note counts whole answers, and says when a write is under way") {
    Note note;
    note.begin_write();
    CHECK(note.is_writing());
    note.end_write(false);
    CHECK_FALSE(note.is_writing());
    CHECK(note.answer_count() == 0);
    note.begin_write();
    note.end_write(true);
    CHECK(note.answer_count() == 1);
}

}  // namespace
}  // namespace dlog::shm
