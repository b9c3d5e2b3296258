#include "runner/query_threads.h"

#include <doctest/doctest.h>

#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <latch>
#include <semaphore>
#include <string>
#include <thread>

namespace dlog::runner {
namespace {

/// Jobs that hold their threads until `release`.
class HeldJobs {
  public:
    explicit HeldJobs(std::size_t most) : threads(most) {}
    ~HeldJobs() { CHECK(threads.finish(std::chrono::minutes(1))); }
    HeldJobs(const HeldJobs&) = delete;
    HeldJobs& operator=(const HeldJobs&) = delete;

    void add(const std::string& user, int count) {
        for (int i = 0; i < count; ++i) {
            threads.add(user, [this] {
                begun.release();
                released_.acquire();
            });
        }
    }
    void release(int count) { released_.release(count); }

    QueryThreads threads;
    std::counting_semaphore<> begun{0};

  private:
    std::counting_semaphore<> released_{0};
};

/// A connection whose client has sent something.
struct ReadableSocket {
    explicit ReadableSocket(QueryThreads& threads) : sockets(threads.sockets()) {
        REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
        REQUIRE(::write(ends[1], "?", 1) == 1);
    }
    ~ReadableSocket() {
        sockets.forget(ends[0]);
        for (const int end : ends) ::close(end);
    }
    ReadableSocket(const ReadableSocket&) = delete;
    ReadableSocket& operator=(const ReadableSocket&) = delete;

    ReadySockets& sockets;
    int ends[2] = {};
};

TEST_CASE("the thread that reads a socket runs the job that comes of it") {
    HeldJobs jobs(4);
    // The first job's thread stays busy, so only one thread is free.
    jobs.add("bob", 1);
    jobs.begun.acquire();
    ReadableSocket client(jobs.threads);
    std::binary_semaphore is_done(0);
    std::atomic<bool> is_same_thread = false;
    REQUIRE(client.sockets.watch(client.ends[0], [&] {
        jobs.threads.add("ann", [&, reader = std::this_thread::get_id()] {
            is_same_thread = reader == std::this_thread::get_id();
            is_done.release();
        });
    }));
    is_done.acquire();
    CHECK(is_same_thread);
    jobs.release(1);
}

TEST_CASE("sockets are read while the most jobs run, and their jobs wait") {
    HeldJobs jobs(2);
    jobs.add("", 2);
    for (int i = 0; i < 2; ++i) jobs.begun.acquire();
    ReadableSocket client(jobs.threads);
    std::counting_semaphore<> read(0);
    for (int i = 0; i < 2; ++i) {
        REQUIRE(client.sockets.watch(client.ends[0], [&] {
            jobs.add("ann", 1);
            read.release();
        }));
        read.acquire();
    }
    CHECK(!jobs.begun.try_acquire());
    jobs.release(4);
    CHECK(jobs.threads.finish(std::chrono::minutes(1)));
    jobs.threads.stop();
}

TEST_CASE("a socket that is closed cannot be watched") {
    ReadySockets sockets;
    CHECK(!sockets.watch(-1, [] {}));
}

TEST_CASE("a user's jobs leave half of the free threads to those who come later") {
    HeldJobs jobs(4);
    jobs.add("ann", 6);
    for (int i = 0; i < 2; ++i) jobs.begun.acquire();
    // Ann's other jobs were queued first, but still wait.
    jobs.add("bob", 2);
    jobs.begun.acquire();
    std::binary_semaphore is_done(0);
    jobs.threads.add("eve", [&] { is_done.release(); });
    is_done.acquire();
    CHECK(!jobs.begun.try_acquire());
    jobs.release(8);
}

TEST_CASE("a blocked job gives its place to a queued job, or to the next one") {
    HeldJobs jobs(1);
    jobs.add("ann", 2);
    jobs.begun.acquire();
    REQUIRE(jobs.threads.begin_wait("ann"));
    jobs.begun.acquire();
    REQUIRE(jobs.threads.begin_wait("ann"));
    CHECK_FALSE(jobs.threads.begin_wait("ann", 2));
    jobs.add("ann", 1);
    jobs.begun.acquire();
    for (int i = 0; i < 2; ++i) jobs.threads.end_wait("ann");
    jobs.release(3);
}

TEST_CASE("users take turns on one thread") {
    HeldJobs jobs(1);
    std::string order;
    std::latch done(4);
    jobs.add("ann", 1);
    jobs.begun.acquire();
    for (const char* user : {"ann", "ann", "bob", "eve"}) {
        jobs.threads.add(user, [&, user] {
            order += user[0];
            done.count_down();
        });
    }
    jobs.release(1);
    done.wait();
    CHECK(order == "beaa");
}

}  // namespace
}  // namespace dlog::runner
