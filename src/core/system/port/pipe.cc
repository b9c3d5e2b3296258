#include "port/pipe.h"

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <deque>
#include <memory>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "port/sync.h"

namespace dlog::port {

namespace {

constexpr std::size_t kWaitingMax = 1 << 20;

/// The buffer for one direction of the pipe.
struct Flow {
    std::deque<Buffer> bytes;
    std::size_t size = 0;
    Notifier changed;
    bool is_writer_gone = false;
    bool is_reader_gone = false;
};

struct Flows {
    Flow to_server;
    Flow to_client;
};

class PipeEnd final : public Connection {
  public:
    PipeEnd(Disk& disk, Spawn& spawn, std::shared_ptr<Flows> flows, Flow& in, Flow& out,
            std::string peer)
        : disk_(disk),
          spawn_(spawn),
          flows_(std::move(flows)),
          in_(in),
          out_(out),
          peer_(std::move(peer)) {}
    PipeEnd(const PipeEnd&) = delete;
    PipeEnd& operator=(const PipeEnd&) = delete;
    ~PipeEnd() override { PipeEnd::close(); }

    Task<NetResult<std::size_t>> read(MutableBytes into) override {
        DLOG_ASSERT(!into.empty());
        if (!is_closed_ && in_.bytes.empty() && !in_.is_writer_gone) {
            while (!is_closed_ && in_.bytes.empty() && !in_.is_writer_gone) {
                co_await in_.changed.wait();
            }
            // As with a socket, let the writer continue before the reader responds.
            if (!is_closed_) co_await yield(spawn_);
        }
        if (is_closed_) co_return std::unexpected(NetError::kClosed);
        co_return take(into);
    }

    Task<NetResult<void>> write(std::vector<OutPart> parts) override {
        for (OutPart& part : parts) {
            const bool is_in_memory = std::holds_alternative<Buffer>(part);
            Buffer bytes;
            if (is_in_memory) {
                bytes = std::get<Buffer>(std::move(part));
            } else {
                auto loaded = co_await load(disk_, std::move(part));
                if (!loaded) co_return std::unexpected(NetError::kFile);
                bytes = *std::move(loaded);
            }
            while (!is_closed_ && !out_.is_reader_gone && out_.size >= kWaitingMax) {
                co_await out_.changed.wait();
            }
            if (is_closed_) co_return std::unexpected(NetError::kClosed);
            if (out_.is_reader_gone) co_return std::unexpected(NetError::kReset);
            if (bytes.empty()) continue;
            out_.size += bytes.size();
            out_.bytes.push_back(std::move(bytes));
            out_.changed.notify_all();
        }
        co_return {};
    }

    void close() override {
        if (is_closed_) return;
        is_closed_ = true;
        // A reader or writer that is woken here may destroy this end.
        const std::shared_ptr<Flows> flows = flows_;
        Flow& in = in_;
        Flow& out = out_;
        out.is_writer_gone = true;
        in.is_reader_gone = true;
        in.changed.notify_all();
        out.changed.notify_all();
    }

    void leave() override { DLOG_ASSERT(false, "a pipe stays on its core"); }
    [[nodiscard]] const std::string& peer() const override { return peer_; }

  private:
    /// Moves buffered bytes into `into`. Returns 0 only if the other end has closed.
    std::size_t take(MutableBytes into) {
        std::size_t taken = 0;
        while (taken < into.size() && !in_.bytes.empty()) {
            Buffer& front = in_.bytes.front();
            const std::size_t size = std::min(front.size(), into.size() - taken);
            std::memcpy(into.data() + taken, front.data(), size);
            taken += size;
            if (size == front.size()) {
                in_.bytes.pop_front();
            } else {
                front = front.slice(size, front.size() - size);
            }
        }
        const bool was_full = in_.size >= kWaitingMax;
        in_.size -= taken;
        if (was_full && in_.size < kWaitingMax) in_.changed.notify_all();
        return taken;
    }

    Disk& disk_;
    Spawn& spawn_;
    const std::shared_ptr<Flows> flows_;
    Flow& in_;
    Flow& out_;
    const std::string peer_;
    bool is_closed_ = false;
};

}  // namespace

Pipe make_pipe(Disk& disk, Spawn& spawn, std::string peer) {
    const auto flows = std::make_shared<Flows>();
    auto client =
        std::make_unique<PipeEnd>(disk, spawn, flows, flows->to_client, flows->to_server, peer);
    auto server = std::make_unique<PipeEnd>(disk, spawn, flows, flows->to_server, flows->to_client,
                                            std::move(peer));
    return {.client = std::move(client), .server = std::move(server)};
}

}  // namespace dlog::port
