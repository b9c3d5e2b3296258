#include "wasm/transform/transformer.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"
#include "port/spawn.h"
#include "port/sync.h"
#include "wasm/transform/messages.h"

namespace dlog::transform {

namespace {

/// Fuel bounds a call to a few CPU-seconds. These deadlines are for what fuel does not count, and
/// leave time for a process of low priority on a busy machine.
constexpr Duration kLoadTimeout = seconds(300);
/// The module of an SQL function is smaller, and the engine's other new modules wait for it.
constexpr Duration kScalarLoadTimeout = seconds(120);
constexpr Duration kTransformTimeout = seconds(60);
/// A restart compiles the module again.
constexpr Duration kIdleMax = seconds(600);
/// The process's memory beside the instance's: requests, responses and the compiler.
constexpr std::size_t kHostBytes = std::size_t{384} << 20;
constexpr std::size_t kCompilerBytesPerByte = 32;
constexpr std::size_t kMessageBytesMax = 1024;

constexpr const char* kMalformed = "dlog-functions sent a malformed response";
constexpr const char* kTooComplex =
    " while it loaded the module, which probably needs too much memory or time to compile: make "
    "its largest functions smaller";

std::size_t process_bytes_for(const Definition& definition) {
    if (!definition.signature.empty()) return wasm::kScalarCompilerBytes;
    return kHostBytes + definition.limits.memory_bytes +
           kCompilerBytesPerByte * definition.module.size();
}

class ProcessTransformer final : public Transformer {
  public:
    ProcessTransformer(port::Ports here, port::Ports first, subprocess::Launcher launcher,
                       Definition definition)
        : here_(here.spawn),
          first_(first.spawn),
          definition_(std::move(definition)),
          process_(first, std::move(launcher),
                   {.program = "dlog-functions",
                    .memory_bytes = process_bytes_for(definition_),
                    .response_bytes_max = kResponseBytesMax,
                    .idle_max = kIdleMax}) {}

    port::Task<std::expected<void, std::string>> load() override {
        const port::Gate::Hold hold = calls_.enter();
        Buffer request = Buffer::copy_of(as_bytes(encode_load(definition_)));
        const Duration timeout = definition_.signature.empty() ? kLoadTimeout : kScalarLoadTimeout;
        DLOG_CO_TRY_ASSIGN(const Buffer response,
                           co_await call(std::move(request), timeout, kTooComplex));
        Reader reader(response.view());
        const char kind = reader.kind();
        if (kind == kLoaded) co_return {};
        if (kind != kCannotLoad) co_return std::unexpected(kMalformed);
        co_return std::unexpected(printable(as_text(reader.rest()).substr(0, kMessageBytesMax)));
    }

    port::Task<std::expected<Output, std::string>> transform(Input input) override {
        DLOG_ASSERT(input.count() > 0 && definition_.signature.empty());
        const port::Gate::Hold hold = calls_.enter();
        Buffer request = Buffer::allocate(1 + input.bytes().size());
        request.mutable_data()[0] = kTransform;
        std::ranges::copy(input.bytes(), request.mutable_data() + 1);
        DLOG_CO_TRY_ASSIGN(Buffer response, co_await call(request, kTransformTimeout));
        if (Reader(response.view()).kind() == kNotLoaded) {
            DLOG_CO_TRY(co_await load());
            DLOG_CO_TRY_ASSIGN(response, co_await call(request, kTransformTimeout));
        }
        std::optional<Output> output =
            decode_output(std::move(response), input.count(), definition_.outputs.size());
        if (!output) co_return std::unexpected(kMalformed);
        co_return *std::move(output);
    }

    port::Task<void> stop() override {
        co_await port::hop(here_, first_.core());
        co_await process_.stop();
        co_await port::hop(first_, here_.core());
        while (calls_.held() > 0) (void)co_await calls_.left().wait();
    }

  private:
    /// `advice` is added to the error if the process exits or times out.
    port::Task<std::expected<Buffer, std::string>> call(Buffer request, Duration timeout,
                                                        const char* advice = "") {
        co_await port::hop(here_, first_.core());
        auto response = co_await process_.call(std::move(request), timeout);
        co_await port::hop(first_, here_.core());
        if (response) co_return *std::move(response);
        using enum subprocess::Error::Kind;
        const auto& [kind, message] = response.error();
        co_return std::unexpected(message + (kind == kExited || kind == kTimedOut ? advice : ""));
    }

    port::Spawn& here_;
    port::Spawn& first_;
    const Definition definition_;
    subprocess::Subprocess process_;
    port::Gate calls_;
};

}  // namespace

std::unique_ptr<Transformer> make_transformer(port::Ports here, port::Ports first,
                                              subprocess::Launcher launcher,
                                              Definition definition) {
    return std::make_unique<ProcessTransformer>(here, first, std::move(launcher),
                                                std::move(definition));
}

}  // namespace dlog::transform
