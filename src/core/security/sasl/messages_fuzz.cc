/// Fuzzes both sides of every mechanism. Nothing may crash or authenticate, and names must survive
/// escaping.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.h"
#include "sasl/bearer.h"
#include "sasl/plain.h"
#include "sasl/scram.h"
#include "sasl/scram_message.h"

using namespace dlog::sasl;

namespace {

/// Has no users, because hashing a password for each input would be too slow.
class NoUsers final : public Users {
  public:
    [[nodiscard]] std::optional<ScramCredential> find(ScramMechanism /*mechanism*/,
                                                      std::string_view /*name*/) const override {
        return ScramCredential{.salt = {1},
                               .stored_key = dlog::digest::Bytes(32, 7),
                               .server_key = dlog::digest::Bytes(32, 8),
                               .iterations = 1};
    }
    [[nodiscard]] dlog::ByteView mock_key() const override { return {}; }
};

void converse(ServerExchange& server, std::string_view first, std::string_view second) {
    const auto reply = server.step(dlog::as_bytes(first));
    if (!reply) return;
    DLOG_ASSERT(!reply->identity);
    const auto last = server.step(dlog::as_bytes(second));
    DLOG_ASSERT(!last || !last->identity);
}

}  // namespace

/// The first byte is the length of the first of two messages.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size < 1) return 0;
    static const NoUsers users;
    const std::string_view all = dlog::as_text({data + 1, size - 1});
    const std::string_view first = all.substr(0, std::min<std::size_t>(data[0], all.size()));
    const std::string_view second = all.substr(first.size());

    ScramServer scram(ScramMechanism::kSha256, users, "server");
    converse(scram, first, second);
    PlainServer plain(users);
    if (const auto reply = plain.step(dlog::as_bytes(first))) DLOG_ASSERT(!reply->identity);

    (void)parse_client_final(first);
    (void)parse_server_first(first);
    (void)parse_server_final(first);
    if (const auto message = parse_bearer_message(all)) {
        BearerClient client(message->token, message->extensions);
        const auto again = parse_bearer_message(client.begin());
        DLOG_ASSERT(again && again->token == message->token);
        DLOG_ASSERT(again->extensions == message->extensions);
    }
    if (const auto name = unescape_name(all))
        DLOG_ASSERT(unescape_name(escape_name(*name)) == *name);
    return 0;
}
