#include "objects/store.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>

#include "base/random.h"
#include "base/result.h"
#include "objects/cloud_process.h"
#include "objects/directory.h"
#include "objects/open.h"
#include "objects/s3.h"
#include "objects/testing_bucket.h"
#include "port/disk.h"
#include "port/spawn.h"
#include "port/sync.h"
#include "reactor/reactor.h"
#include "sim/run_task.h"

namespace dlog::objects {
namespace {

using port::Task;
using testing::FakeBucket;

Buffer bytes_of(std::string_view text) {
    return Buffer::copy_of(as_bytes(text));
}

std::string noise(std::size_t size) {
    Random random(size);
    std::string text(size + 8, ' ');
    for (std::size_t at = 0; at < size; at += 8) {
        store_little_endian(reinterpret_cast<std::uint8_t*>(&text[at]), random.next());
    }
    text.resize(size);
    return text;
}

std::string text_of(const Result<Buffer>& read) {
    return read ? std::string(as_text(read->view())) : read.error().text;
}

/// "ok", or the error's text and hint.
std::string said(const auto& result) {
    return result ? "ok" : result.error().text + "; " + result.error().hint;
}

std::optional<Fault> fault_of(const auto& result) {
    return result ? std::nullopt : std::optional(result.error().fault);
}

Task<std::string> names(Store* store, std::string prefix) {
    const auto entries = co_await store->list(prefix);
    if (!entries) co_return entries.error().text;
    std::string text;
    for (const Entry& entry : *entries)
        text += entry.name + ":" + std::to_string(entry.size_bytes) + " ";
    co_return text;
}

/// Writes the text in pieces of growing size.
Task<Result<WriterPtr>> begin(Store* store, std::string name, std::string text,
                              WriteOptions options = {}) {
    DLOG_CO_TRY_ASSIGN(WriterPtr writer, co_await store->create(name, options));
    for (std::size_t at = 0, size = 0; at < text.size(); at += size, size = size * 3 + 1) {
        DLOG_CO_TRY(co_await writer->write({bytes_of(text.substr(at, size))}));
    }
    co_return writer;
}

Task<Result<void>> stream(Store* store, std::string name, std::string text,
                          WriteOptions options = {}) {
    DLOG_CO_TRY_ASSIGN(const WriterPtr writer, co_await begin(store, name, text, options));
    co_return co_await writer->commit();
}

Task<void> check_small_objects(Store* store) {
    CHECK(co_await names(store, "") == "");
    for (const char* name : {"a/b/c", "a/b.d", "a/e=1,2+@", "ab", "z"}) {
        CHECK(said(co_await store->put(name, bytes_of("0123456789"))) == "ok");
    }
    CHECK(said(co_await store->put("z", Buffer())) == "ok");
    CHECK(co_await names(store, "") == "a/b.d:10 a/b/c:10 a/e=1,2+@:10 ab:10 z:0 ");
    CHECK(co_await names(store, "a/b") == "a/b.d:10 a/b/c:10 ");
    CHECK(co_await names(store, "a/b/") == "a/b/c:10 ");
    CHECK(co_await names(store, "ab/") == "");
    CHECK(text_of(co_await store->read("a/e=1,2+@", 2, 3)) == "234");
    CHECK(text_of(co_await store->read("ab", 8, SIZE_MAX)) == "89");
    CHECK(text_of(co_await store->read("ab", 10, 1)) == "");
    CHECK(text_of(co_await store->read("ab", 3, 0)) == "");
    CHECK(text_of(co_await store->get("z", 10)) == "");
    CHECK(text_of(co_await store->get("ab", 10)) == "0123456789");
    CHECK(fault_of(co_await store->get("ab", 9)) == Fault::kTooLarge);
    CHECK(fault_of(co_await store->get("a/b", 9)) == Fault::kNotFound);
    CHECK(said(co_await store->put("new", bytes_of("x"))) == "ok");
    for (const char* name : {"a/b/c", "a/b.d", "a/e=1,2+@", "z", "z", "never/was"}) {
        CHECK(said(co_await store->remove(name)) == "ok");
    }
    CHECK(co_await names(store, "") == "ab:10 new:1 ");
    for (const char* name : {"../x", "/etc/passwd", "a//b", "a/./b", "a/", "a b", "a~", ""}) {
        CHECK(fault_of(co_await store->put(name, Buffer())) == Fault::kInvalid);
        CHECK(fault_of(co_await store->get(name, 1)) == Fault::kInvalid);
        CHECK(fault_of(co_await store->remove(name)) == Fault::kInvalid);
    }
    CHECK(fault_of(co_await store->list("../")) == Fault::kInvalid);
    CHECK(fault_of(co_await store->remove_unfinished("../")) == Fault::kInvalid);
}

Task<void> check_large_objects(Store* store, std::size_t size) {
    const std::string text = noise(size);
    auto writer = co_await begin(store, "large/one", text);
    REQUIRE(said(writer) == "ok");
    CHECK(co_await names(store, "large") == "");
    CHECK(said(co_await (*writer)->commit()) == "ok");
    co_await (*writer)->abort();
    CHECK((text_of(co_await store->get("large/one", size)) == text));
    CHECK(text_of(co_await store->read("large/one", size / 2, 9)) == text.substr(size / 2, 9));
    for (const std::size_t position : {std::size_t{1}, size - 5'000, size - 4'999, size - 1}) {
        CHECK((text_of(co_await store->read("large/one", position, 5'000)) ==
               text.substr(position, 5'000)));
    }
    // An unfinished replacement leaves the old object, whether it is aborted or dropped.
    CHECK(said(co_await begin(store, "large/one", text.substr(1))) == "ok");
    writer = co_await begin(store, "large/two", text);
    REQUIRE(said(writer) == "ok");
    co_await (*writer)->abort();
    CHECK(said(co_await store->remove_unfinished("large/")) == "ok");
    CHECK(co_await names(store, "large") == "large/one:" + std::to_string(size) + " ");
}

Task<void> compete([[maybe_unused]] port::Gate::Hold hold, Store* store, std::string text,
                   std::string* winners) {
    const auto put = co_await store->put("race", bytes_of(text), {.only_if_absent = true});
    if (put) *winners += text;
    if (!put) CHECK(put.error().fault == Fault::kExists);
}

Task<void> check_store(port::Ports* ports, Store* store, std::size_t large_bytes) {
    co_await check_small_objects(store);
    co_await check_large_objects(store, large_bytes);
    for (const std::string& text : {std::string("x"), noise(large_bytes)}) {
        CHECK(fault_of(co_await stream(store, "ab", text, {.only_if_absent = true})) ==
              Fault::kExists);
    }
    CHECK(said(co_await store->remove_unfinished("ab")) == "ok");
    port::Gate gate;
    std::string winners;
    for (const char* text : {"a", "b", "c", "d"}) {
        ports->spawn.spawn(compete(gate.enter(), store, text, &winners));
    }
    while (gate.held() > 0) co_await gate.left().wait();
    CHECK(text_of(co_await store->get("race", 9)) == winners);
}

template <class T>
Task<void> keep(Task<T> task, std::optional<T>* result) {
    *result = co_await std::move(task);
}

struct Scene {
    explicit Scene(std::uint64_t seed) : world(seed) {}

    template <class T>
    T run(Task<T> task) {
        std::optional<T> result;
        REQUIRE(sim::run_task(world, host.ports(), keep(std::move(task), &result), seconds(3600)));
        return *std::move(result);
    }

    sim::World world;
    sim::Host& host = world.add_host("client");
};

struct DirectoryScene : Scene {
    using Scene::Scene;
    StorePtr open() { return open_dir(host.ports(), "/disk/new/backups/"); }
    std::vector<std::string> files() { return *run(host.ports().disk.list("/disk/new/backups")); }
};

struct BucketScene : Scene {
    explicit BucketScene(std::uint64_t seed, std::string name = "backups") : Scene(seed) {
        server.boot([](sim::Host& on) { return std::make_unique<FakeBucket>(on.ports()); });
        world.run_for(milliseconds(10));
        store = *open_s3(host.ports(), {.bucket = std::move(name),
                                        .prefix = "my site/",
                                        .endpoint = *http::parse_url("http://s3"),
                                        .key = {"id", "secret"},
                                        .key_source = "the test's key",
                                        .part_bytes = 1000});
    }
    FakeBucket& bucket() { return static_cast<FakeBucket&>(*server.program()); }

    sim::Host& server = world.add_host("s3");
    StorePtr store;
};

TEST_CASE("a folder keeps the promises of a store, and nothing else stays in it") {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
        DirectoryScene scene(seed);
        const StorePtr store = scene.open();
        REQUIRE(sim::run_task(scene.world, scene.host.ports(),
                              check_store(&scene.host.ports(), store.get(), 9'500)));
        CHECK(scene.files() == std::vector<std::string>{".lock~", "ab", "large", "new", "race"});
    }
}

Task<void> count_up(Store* store, std::size_t* committed) {
    for (std::size_t number = 1;; ++number) {
        const std::string name = "a/" + std::to_string(number) + "/object";
        REQUIRE(said(co_await stream(store, name, noise(5'000 + number))) == "ok");
        REQUIRE(said(co_await store->put("last", bytes_of(noise(5'000 + number)))) == "ok");
        *committed = number;
    }
}

TEST_CASE("after a loss of power a folder has all committed objects, and only whole ones") {
    int with_leftovers = 0;
    for (std::uint64_t seed = 1; seed <= 100; ++seed) {
        CAPTURE(seed);
        DirectoryScene scene(seed);
        StorePtr store = scene.open();
        std::size_t committed = 0;
        scene.host.ports().spawn.spawn(count_up(store.get(), &committed));
        scene.world.run_for(microseconds(scene.world.random().between(10'000, 60'000)));
        scene.world.crash(scene.host);
        scene.world.restart(scene.host);
        store = scene.open();
        if (committed == 0) continue;
        const std::vector<Entry> entries = *scene.run(store->list(""));
        CHECK(entries.size() >= committed + 1);
        CHECK(entries.back().size_bytes >= 5'000 + committed);
        for (const Entry& entry : entries) {
            CHECK(entry.size_bytes > 5'000);
            CHECK((text_of(scene.run(store->get(entry.name, 9'000))) == noise(entry.size_bytes)));
        }
        with_leftovers += scene.files().size() > 2 ? 1 : 0;
        CHECK(said(scene.run(store->remove_unfinished(""))) == "ok");
        CHECK(scene.files() == std::vector<std::string>{"a", "last"});
        CHECK(*scene.run(store->list("")) == entries);
    }
    CHECK(with_leftovers > 0);
}

TEST_CASE("a full or failing disk gives an error, and leaves the old object and nothing else") {
    DirectoryScene scene(1);
    const StorePtr store = scene.open();
    REQUIRE(said(scene.run(store->put("old", bytes_of("kept")))) == "ok");
    scene.host.disk().set_capacity(50'000);
    for (const char* name : {"old", "deep/new/one"}) {
        const auto written = scene.run(stream(store.get(), name, noise(90'000)));
        CHECK(fault_of(written) == Fault::kNoSpace);
        CHECK(said(written).starts_with("cannot write /disk/new/backups/" + std::string(name) +
                                        ": no space left on device; free some space"));
    }
    scene.host.disk().options.sync_error.one_in = 1;
    CHECK(fault_of(scene.run(store->put("old", bytes_of("lost")))) == Fault::kUnavailable);
    scene.host.disk().options.sync_error.one_in = 0;
    CHECK(scene.files() == std::vector<std::string>{"old"});
    CHECK(text_of(scene.run(store->get("old", 9))) == "kept");
    CHECK(said(scene.run(stream(store.get(), "fits", noise(30'000)))) == "ok");
}

TEST_CASE("a node's directory that has vanished is an error, also after a restart") {
    DirectoryScene scene(1);
    port::Disk& disk = scene.host.ports().disk;
    REQUIRE(scene.run(disk.make_directories("/data")));
    const auto open = [&] { return open_dir(scene.host.ports(), "/disk/tier", "/data"); };
    StorePtr store = open();
    CHECK(fault_of(scene.run(store->get("a/b", 9))) == Fault::kNotFound);
    REQUIRE(said(scene.run(store->put("a/b", bytes_of("kept")))) == "ok");
    REQUIRE(scene.run(disk.rename("/disk/tier", "/disk/away")));
    for (const bool has_mount_point : {false, true}) {
        CHECK(said(scene.run(store->get("a/b", 9)))
                  .contains("/disk/tier/a/b: the store's directory"));
        CHECK(fault_of(scene.run(store->list("a/"))) == Fault::kUnavailable);
        CHECK(fault_of(scene.run(store->put("c", Buffer()))) == Fault::kUnavailable);
        CHECK(fault_of(scene.run(store->remove("a/b"))) == Fault::kUnavailable);
        CHECK(scene.run(disk.stat_path("/disk/tier")).has_value() == has_mount_point);
        REQUIRE(scene.run(disk.make_directories("/disk/tier")));
        store = open();
    }
    REQUIRE(scene.run(disk.remove("/disk/tier")));
    REQUIRE(scene.run(disk.rename("/disk/away", "/disk/tier")));
    CHECK(text_of(scene.run(store->get("a/b", 9))) == "kept");
    CHECK(scene.run(names(store.get(), "")) == "a/b:4 ");
}

TEST_CASE("a bucket keeps the promises of a store while requests and replies are lost") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        CAPTURE(seed);
        BucketScene scene(seed);
        FakeBucket& bucket = scene.bucket();
        Random random(seed);
        bucket.objects["my site/../escape"] = bucket.objects["my site-2/other"] = {"x", ""};
        if (seed > 1) {
            bucket.region = "eu-west-3";
            scene.world.options().net.reset.one_in = 200;
            bucket.before = [&](const http::Request&) -> std::optional<http::Response> {
                if (!random.chance(1, 12)) return std::nullopt;
                return FakeBucket::rejection(503, "SlowDown");
            };
            bucket.after = [&](http::Response& response) {
                if (random.chance(1, 6)) response = FakeBucket::rejection(500, "InternalError");
            };
        }
        REQUIRE(sim::run_task(scene.world, scene.host.ports(),
                              check_store(&scene.host.ports(), scene.store.get(), 9'500)));
        CHECK(bucket.uploads.empty());
        CHECK(bucket.objects.size() == 6);
    }
}

TEST_CASE("an upload that fails is aborted, and a dropped one is removed later") {
    BucketScene scene(1);
    FakeBucket& bucket = scene.bucket();
    Store* const store = scene.store.get();
    bucket.before = [](const http::Request& request) -> std::optional<http::Response> {
        const std::string* const part = request.head.parameter("partNumber");
        if (part == nullptr || *part != "3") return std::nullopt;
        return FakeBucket::rejection(507, "XMinioStorageFull");
    };
    CHECK(fault_of(scene.run(stream(store, "full", noise(20'000)))) == Fault::kNoSpace);
    // S3 may report the failure of CompleteMultipartUpload with the status 200.
    for (const char* body : {"<Error><Code>InternalError</Code></Error>", "  "}) {
        bucket.before = [&](const http::Request& request) -> std::optional<http::Response> {
            if (request.head.method != "POST" || request.body.empty()) return std::nullopt;
            return http::Response{.body = body};
        };
        CHECK(fault_of(scene.run(stream(store, "late", noise(3'000)))) == Fault::kUnavailable);
    }
    CHECK(bucket.uploads.empty());
    CHECK(bucket.objects.empty());
    bucket.before = nullptr;
    for (const char* name : {"a/1", "a/2", "b/1"})
        CHECK(scene.run(begin(store, name, noise(3'000))));
    scene.world.run_for(seconds(1));
    CHECK(said(scene.run(store->remove_unfinished("a/"))) == "ok");
    CHECK(bucket.uploads.size() == 1);
}

TEST_CASE("a bucket's refusals are explained and not repeated") {
    BucketScene missing(1, "other");
    CHECK(said(missing.run(missing.store->get("x", 1))) ==
          "cannot read s3://other/my site/x: No. (NoSuchBucket); check its name, or create it: aws "
          "s3 mb s3://other");
    BucketScene scene(1);
    const std::pair<const char*, const char*> cases[] = {{"SignatureDoesNotMatch", "test's key"},
                                                         {"RequestTimeTooSkewed", "clock"},
                                                         {"ExpiredToken", "AWS_SESSION_TOKEN"},
                                                         {"AccessDenied", "s3:PutObject"},
                                                         {"&#27;[2J", "(\\x1b[2J)"}};
    for (const auto& [code, hint] : cases) {
        scene.bucket().requests = 0;
        scene.bucket().before = [&](const auto&) { return FakeBucket::rejection(403, code); };
        const auto put = scene.run(scene.store->put("x", Buffer()));
        CHECK(fault_of(put) == Fault::kDenied);
        CHECK(said(put).contains(hint));
        CHECK(scene.bucket().requests == 1);
    }
    scene.world.crash(scene.server);
    CHECK(said(scene.run(scene.store->list(""))).contains("http://s3:80: "));
}

TEST_CASE("a server's wrong ranges and endless lists are errors") {
    BucketScene scene(1);
    const auto answer_with = [&](int status, std::string range, std::string body) {
        scene.bucket().before = [=](const auto&) {
            return http::Response{
                .status = status, .headers = {{"Content-Range", range}}, .body = body};
        };
    };
    for (const char* range : {"bytes 0-1/9", "bytes 2-3/9", "bytes 2-5/6", ""}) {
        answer_with(206, range, "ab");
        CHECK(fault_of(scene.run(scene.store->read("x", 2, 4))) == Fault::kUnavailable);
    }
    answer_with(200, "", "0123456789");
    CHECK(text_of(scene.run(scene.store->read("x", 2, 4))) == "2345");
    for (const char* token : {"", "<NextContinuationToken>again</NextContinuationToken>"}) {
        answer_with(200, "",
                    "<ListBucketResult><IsTruncated>true</IsTruncated>" + std::string(token) +
                        "</ListBucketResult>");
        CHECK(fault_of(scene.run(scene.store->list(""))) == Fault::kUnavailable);
    }
    answer_with(200, "", "<html>Sign in</html>");
    CHECK(fault_of(scene.run(scene.store->list(""))) == Fault::kUnavailable);
}

Task<void> check_real_store(port::Ports* ports, std::string location, std::size_t large_bytes) {
    const auto store = co_await open_store(*ports, location, process_environment());
    REQUIRE(said(store) == "ok");
    co_await check_store(ports, store->get(), large_bytes);
    CHECK(said(co_await (*store)->put("secret", bytes_of("x"), {.is_secret = true})) == "ok");
}

void run_on_real_store(const std::string& location, std::size_t large_bytes) {
    reactor::Reactor reactor({.core_count = 1, .io_threads = 2, .compute_threads = 2});
    reactor.run_and_wait(CoreId(0), [&](port::Ports& ports) {
        return check_real_store(&ports, location, large_bytes);
    });
    reactor.stop();
}

TEST_CASE("a real folder keeps the promises of a store, and a secret is its owner's alone") {
    namespace fs = std::filesystem;
    std::string dir = fs::temp_directory_path() / "dlog-objects-XXXXXX";
    REQUIRE(::mkdtemp(dir.data()) != nullptr);
    run_on_real_store(dir + "/store", 100'000);
    CHECK(fs::status(dir + "/store/secret").permissions() ==
          (fs::perms::owner_read | fs::perms::owner_write));
    fs::remove_all(dir);
}

// tests/features/backup/bucket_test.py starts a server and runs this case.
TEST_CASE("a real bucket keeps the promises of a store" * doctest::test_suite("full")) {
    const std::string bucket = process_environment()("DLOG_TEST_BUCKET");
    REQUIRE_MESSAGE(!bucket.empty(), "DLOG_TEST_BUCKET is not set");
    run_on_real_store(bucket, 20 << 20);
}

Task<void> put_and_get([[maybe_unused]] port::Gate::Hold hold, Store* store, std::size_t number) {
    const std::string name = "many/" + std::to_string(number);
    CHECK(said(co_await store->put(name, bytes_of(noise(number)))) == "ok");
    CHECK(text_of(co_await store->get(name, 99)) == noise(number));
}

/// Uses the store on core 1, and its process on core 0.
Task<void> check_cloud(reactor::Reactor* reactor, std::string location) {
    port::Ports& first = reactor->ports(CoreId(0));
    port::Ports& ports = reactor->ports(CoreId(1));
    port::Process* process = nullptr;
    CloudProcess clouds(first, [&] {
        auto started = reactor->start_process({.program = process_environment()("DLOG_OBJECTS"),
                                               .arguments = {"--serve"},
                                               .inherited = {""},
                                               .stream_count = kCloudStreamCount});
        if (started) process = started->process.get();
        return started;
    });
    co_await port::hop(first.spawn, CoreId(1));
    const auto opened =
        co_await open_store(ports, location, process_environment(), {.clouds = &clouds});
    REQUIRE(said(opened) == "ok");
    Store* const store = opened->get();
    co_await check_small_objects(store);
    co_await check_large_objects(store, 12 << 20);
    CHECK(fault_of(co_await store->put("x", Buffer(), {.only_if_absent = true})) ==
          Fault::kInvalid);

    const auto writer = co_await begin(store, "ab", noise(11 << 20));
    REQUIRE(said(writer) == "ok");
    process->kill();
    CHECK(fault_of(co_await (*writer)->commit()) == Fault::kUnavailable);
    CHECK(text_of(co_await store->get("ab", 99)) == "0123456789");
    CHECK(said(co_await store->remove_unfinished("")) == "ok");

    process->kill();
    CHECK(text_of(co_await store->get("new", 99)) == "x");
    port::Gate gate;
    for (std::size_t number = 1; number <= 2 * kCloudStreamCount; ++number) {
        ports.spawn.spawn(put_and_get(gate.enter(), store, number));
    }
    while (gate.held() > 0) co_await gate.left().wait();
    co_await port::hop(ports.spawn, CoreId(0));
    co_await clouds.stop();
}

// tests/features/tiers/clouds_test.py starts the servers and runs this case.
TEST_CASE("a vendor's SDK keeps the promises of a store" * doctest::test_suite("full")) {
    const std::string bucket = process_environment()("DLOG_TEST_BUCKET");
    REQUIRE_MESSAGE(!bucket.empty(), "DLOG_TEST_BUCKET is not set");
    reactor::Reactor reactor({.core_count = 2, .io_threads = 2, .compute_threads = 2});
    reactor.run_and_wait(CoreId(0), [&](port::Ports&) { return check_cloud(&reactor, bucket); });
    reactor.stop();
}

}  // namespace
}  // namespace dlog::objects
