// sign_in BOOTSTRAP TOPIC CA_FILE USER PASSWORD_FILE: writes one record as that user, over TLS.

#include <dlog/client.h>

#include <chrono>
#include <cstdio>

using namespace std::chrono_literals;

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "sign_in: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 6) {
        std::fprintf(stderr, "usage: sign_in BOOTSTRAP TOPIC CA_FILE USER PASSWORD_FILE\n");
        return 2;
    }
    dlog::ClientOptions options;
    options.security = {.protocol = dlog::SecurityProtocol::kSaslSsl,
                        .sasl_username = argv[4],
                        .sasl_password_file = argv[5],
                        .ssl_ca_location = argv[3]};
    dlog::Result<dlog::Client> client = dlog::Client::connect(argv[1], options);
    if (!client) return fail(client.error());

    dlog::Result<dlog::Producer> producer = client->producer();
    if (!producer) return fail(producer.error());
    const auto sent = producer->send({.topic = argv[2], .value = "signed in"});
    if (!sent) return fail(sent.error());
    const auto written = producer->flush(10s);
    return written ? 0 : fail(written.error());
}
