#include "subprocess/in_process.h"

#include <array>
#include <memory>
#include <utility>
#include <vector>

#include "port/pipe.h"
#include "port/spawn.h"
#include "port/stop_signal.h"

namespace dlog::subprocess {

namespace {

struct Body {
    port::ConnectionPtr stream;
    port::StopSignal killed;
};

class SimulatedProcess final : public port::Process {
  public:
    explicit SimulatedProcess(std::shared_ptr<Body> body) : body_(std::move(body)) {}
    void kill() override {
        // Closing resumes the caller's pending read, which may destroy this object.
        const std::shared_ptr<Body> body = body_;
        body->killed.raise();
        body->stream->close();
    }
    port::Task<std::string> ended(Duration) override {
        kill();
        co_return "signal 9 (Killed)";
    }

  private:
    const std::shared_ptr<Body> body_;
};

port::Task<void> serve_in_process(port::Clock* clock, std::shared_ptr<Body> body, Handler handler,
                                  Duration delay) {
    port::Connection& stream = *body->stream;
    std::array<std::uint8_t, sizeof(std::uint32_t)> header{};
    while ((co_await port::read_exactly(stream, header)).value_or(false)) {
        std::vector<std::uint8_t> request(load_little_endian<std::uint32_t>(header.data()));
        if (!request.empty() && !(co_await port::read_exactly(stream, request)).value_or(false)) {
            break;
        }
        if (delay > Duration{} && !co_await body->killed.pause_for(*clock, delay)) break;
        const std::optional<std::string> response = handler(request);
        if (!response) break;
        store_little_endian(header.data(), static_cast<std::uint32_t>(response->size()));
        std::vector<port::OutPart> parts{Buffer::copy_of(header),
                                         Buffer::copy_of(as_bytes(*response))};
        if (!co_await stream.write(std::move(parts))) break;
    }
    stream.close();
}

}  // namespace

Launcher in_process(port::Ports ports, Handler handler, Duration delay) {
    return [ports, handler = std::move(handler), delay](const std::string& program, std::size_t) {
        port::Pipe pipe = port::make_pipe(ports.disk, ports.spawn, program);
        const auto body = std::make_shared<Body>();
        body->stream = std::move(pipe.server);
        ports.spawn.spawn(serve_in_process(&ports.clock, body, handler, delay));
        port::StartedProcess started;
        started.process = std::make_unique<SimulatedProcess>(body);
        started.streams.push_back(std::move(pipe.client));
        return port::StartResult(std::move(started));
    };
}

}  // namespace dlog::subprocess
