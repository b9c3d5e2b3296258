/// Test fixture: an in-memory object store with fault injection, shared by simulated nodes.
///
/// The fault model. Each request takes a random time, and may fail without effect. A commit or a
/// removal takes effect in the store's own time, so it survives the death of its sender. It may
/// also take effect although it reports a failure, and even after that report. A read may return a
/// flipped bit or too few bytes. The data of a writer that neither commits nor aborts stays until
/// `remove_unfinished`. An object is never partly visible.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/result.h"
#include "objects/store.h"
#include "port/clock.h"
#include "sim/world.h"

namespace dlog::broker::testing {

/// A rate of N means one request in N, and 0 means never.
struct StoreFaults {
    Duration latency_max = milliseconds(4);
    std::uint32_t error_rate = 0;
    /// A commit or removal reports a failure, and takes effect up to `lateness_max` later.
    std::uint32_t late_rate = 0;
    Duration lateness_max = milliseconds(300);
    std::uint32_t corrupt_read_rate = 0;
    bool is_down = false;     ///< All requests fail.
    bool is_hanging = false;  ///< No request completes while this is set.
};

enum class StoreRequest : std::uint8_t { kList, kRead, kCreate, kWrite, kCommit, kRemove };

/// The contents of the store. It must outlive the world's coroutines.
class MemoryStore {
  public:
    explicit MemoryStore(std::uint64_t seed = 1) : random_(seed) {}

    /// Returns a client for the core that has `clock`. `host` is passed to `on_request`.
    objects::StorePtr open(sim::World& world, sim::Host& host, port::Clock& clock) {
        return std::make_unique<Client>(*this, world.loop(), host, clock);
    }

    std::map<std::string, std::string> objects;
    std::map<std::uint64_t, std::string> unfinished;  ///< The names of open uploads, by upload id.
    StoreFaults faults;
    /// Called when a request is sent.
    std::function<void(sim::Host&, StoreRequest, const std::string& name)> on_request;
    /// Called before an existing object is removed.
    std::function<void(const std::string& name)> on_remove;
    /// Called before an existing object is replaced.
    std::function<void(const std::string& name)> on_overwrite;

  private:
    template <class T>
    using Outcome = port::Task<objects::Result<T>>;

    [[nodiscard]] bool happens(std::uint32_t rate) { return rate > 0 && random_.chance(1, rate); }
    [[nodiscard]] Duration up_to(Duration max) {
        return microseconds(random_.between(100, std::max<std::int64_t>(max.ms(), 1) * 1000));
    }
    static auto failure(objects::Fault fault, const std::string& name, const std::string& why) {
        return std::unexpected(
            objects::Error{.fault = fault, .text = "memory://" + name + ": " + why, .hint = {}});
    }

    class Client final : public objects::Store {
      public:
        Client(MemoryStore& owner, sim::Loop& loop, sim::Host& host, port::Clock& clock)
            : store(owner), loop_(loop), host_(host), clock_(clock) {}

        [[nodiscard]] const std::string& location() const override { return location_; }
        void cancel() override { is_cancelled_ = true; }

        Outcome<std::vector<objects::Entry>> list(std::string prefix) override {
            DLOG_CO_TRY(objects::check_prefix(prefix));
            DLOG_CO_TRY(co_await send(StoreRequest::kList, prefix));
            std::vector<objects::Entry> entries;
            for (auto at = store.objects.lower_bound(prefix);
                 at != store.objects.end() && at->first.starts_with(prefix); ++at) {
                entries.push_back({.name = at->first, .size_bytes = at->second.size()});
            }
            co_await travel();
            co_return entries;
        }

        Outcome<Buffer> read(std::string name, std::uint64_t position,
                             std::size_t length) override {
            DLOG_CO_TRY(objects::check_name(name));
            DLOG_CO_TRY(co_await send(StoreRequest::kRead, name));
            const auto found = store.objects.find(name);
            if (found == store.objects.end()) {
                co_return failure(objects::Fault::kNotFound, name, "no such object");
            }
            std::string bytes =
                found->second.substr(std::min<std::size_t>(position, found->second.size()), length);
            if (!bytes.empty() && store.happens(store.faults.corrupt_read_rate)) {
                const std::size_t at = store.random_.below(bytes.size());
                bytes[at] = static_cast<char>(bytes[at] ^ (1 << store.random_.below(8)));
                if (store.random_.chance(1, 4)) bytes.resize(at);
            }
            co_await travel();
            co_return Buffer::copy_of(as_bytes(bytes));
        }

        Outcome<objects::WriterPtr> create(std::string name,
                                           objects::WriteOptions options) override {
            DLOG_CO_TRY(objects::check_name(name));
            DLOG_CO_TRY(co_await send(StoreRequest::kCreate, name));
            store.unfinished[++store.uploads_] = name;
            co_return std::make_unique<Upload>(*this, store.uploads_, name, options);
        }

        Outcome<void> remove(std::string name) override {
            DLOG_CO_TRY(objects::check_name(name));
            co_return co_await change(StoreRequest::kRemove, name, [&owner = store, name] {
                if (owner.on_remove && owner.objects.contains(name)) owner.on_remove(name);
                owner.objects.erase(name);
            });
        }

        Outcome<void> remove_unfinished(std::string prefix) override {
            DLOG_CO_TRY(co_await send(StoreRequest::kList, prefix));
            std::erase_if(store.unfinished,
                          [&](const auto& upload) { return upload.second.starts_with(prefix); });
            co_return objects::Result<void>();
        }

        Outcome<void> send(StoreRequest request, std::string name) {
            if (store.on_request) store.on_request(host_, request, name);
            co_await travel();
            while (store.faults.is_hanging && !is_cancelled_) {
                co_await port::sleep_for(clock_, milliseconds(50));
            }
            if (is_cancelled_ || store.faults.is_down || store.happens(store.faults.error_rate)) {
                co_return failure(objects::Fault::kUnavailable, name, "injected failure");
            }
            co_return objects::Result<void>();
        }

        /// The effect is an event of no host, so that a crash does not cancel it.
        Outcome<void> change(StoreRequest request, std::string name, sim::Action effect) {
            DLOG_CO_TRY(co_await send(request, name));
            if (store.happens(store.faults.late_rate)) {
                const bool is_now = store.random_.chance(1, 2);
                const Duration delay = is_now ? Duration() : store.up_to(store.faults.lateness_max);
                loop_.schedule(loop_.now() + delay, nullptr, std::move(effect));
                co_await travel();
                co_return failure(objects::Fault::kUnavailable, name, "injected timeout");
            }
            const Instant done = loop_.now() + store.up_to(store.faults.latency_max);
            loop_.schedule(done, nullptr, std::move(effect));
            while (loop_.now() <= done) co_await travel();
            co_return objects::Result<void>();
        }

        MemoryStore& store;

      private:
        port::SleepUntil travel() {
            return port::sleep_for(clock_, store.up_to(store.faults.latency_max));
        }

        sim::Loop& loop_;
        sim::Host& host_;
        port::Clock& clock_;
        bool is_cancelled_ = false;
        const std::string location_ = "memory://";
    };

    class Upload final : public objects::Writer {
      public:
        Upload(Client& client, std::uint64_t id, std::string name, objects::WriteOptions options)
            : client_(client), id_(id), name_(std::move(name)), options_(options) {}

        Outcome<void> write(std::vector<Buffer> parts) override {
            if (state_) state_ = co_await client_.send(StoreRequest::kWrite, name_);
            for (const Buffer& part : parts) bytes_ += as_text(part.view());
            if (!state_) client_.store.unfinished.erase(id_);
            co_return state_;
        }

        Outcome<void> commit() override {
            MemoryStore& store = client_.store;
            if (state_ && !store.unfinished.contains(id_)) {
                state_ = failure(objects::Fault::kUnavailable, name_, "the upload was removed");
            }
            DLOG_CO_TRY(state_);
            const auto existed = std::make_shared<bool>(false);
            sim::Action land = [&store, existed, id = id_, name = name_, bytes = bytes_,
                                keeps = options_.only_if_absent] {
                store.unfinished.erase(id);
                *existed = store.objects.contains(name);
                if (*existed && keeps) return;
                if (*existed && store.on_overwrite) store.on_overwrite(name);
                store.objects[name] = bytes;
            };
            state_ = co_await client_.change(StoreRequest::kCommit, name_, std::move(land));
            store.unfinished.erase(id_);
            if (state_ && *existed && options_.only_if_absent) {
                state_ = failure(objects::Fault::kExists, name_, "the object exists");
            }
            co_return state_;
        }

        port::Task<void> abort() override {
            client_.store.unfinished.erase(id_);
            co_return;
        }

      private:
        Client& client_;
        const std::uint64_t id_;
        const std::string name_;
        const objects::WriteOptions options_;
        std::string bytes_;
        objects::Result<void> state_;
    };

    Random random_;
    std::uint64_t uploads_ = 0;
};

}  // namespace dlog::broker::testing
