/// Fuzzes client messages: the startup message, then a session on an empty engine. All parsed
/// fields must lie within the message, and the server's response must be complete.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "backend/backend.h"
#include "base/assert.h"
#include "base/result.h"
#include "contract/engine.h"
#include "wire/messages.h"

using namespace dlog;
using namespace dlog::backend;

namespace {

/// Rejects every statement that needs tables.
class EmptyEngine final : public contract::Session {
  public:
    [[nodiscard]] contract::Result<std::unique_ptr<contract::Statement>> prepare(
        std::string_view /*text*/, std::span<const std::string> /*parameter_types*/) override {
        return unexpected(contract::Error{.sqlstate = "42601", .message = "no", .position = 1});
    }
    [[nodiscard]] contract::TransactionState transaction() const override {
        return contract::TransactionState::kNone;
    }
    void note_failure() override {}
    void interrupt() override {}
};

void check_answers(ByteView bytes) {
    while (!bytes.empty()) {
        DLOG_ASSERT(bytes.size() >= wire::kHeadBytes);
        const auto length = load_big_endian<std::uint32_t>(bytes.data() + 1);
        DLOG_ASSERT(length >= sizeof(length) && length < bytes.size());
        bytes = bytes.subspan(length + 1);
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    ByteView input(data, size);
    if (const auto startup = wire::parse_startup(input)) {
        DLOG_ASSERT(startup->user.size() + startup->database.size() <= size);
    }
    (void)wire::parse_cancel(input);
    (void)wire::parse_sasl_initial(input);

    EmptyEngine engine;
    Backend backend;
    wire::Next next = wire::Next::kOutput;
    while (next == wire::Next::kOutput) {
        wire::Output output;
        const std::size_t before = input.size();
        next = backend.advance(engine, input, output);
        DLOG_ASSERT(input.size() <= before);
        check_answers(output.take().view());
    }
    backend.close(engine);
    return 0;
}
