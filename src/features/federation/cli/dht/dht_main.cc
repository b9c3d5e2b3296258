// The program `dlog-dht CHAIN_ID LISTEN [BOOTSTRAP]`. BOOTSTRAP is a comma-separated list.
#include <poll.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <libtorrent/alert_types.hpp>
#include <libtorrent/session.hpp>
#include <libtorrent/session_params.hpp>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "federation/chain/encoding.h"
#include "federation/cli/dht/messages.h"
#include "subprocess/child.h"

namespace dlog::dht {

namespace {

constexpr int kStream = 3;
constexpr std::size_t kAddressBytesMax = 1000;

template <class To, class From>
To convert(const From& from) {
    To to{};
    std::ranges::copy(from, to.begin());
    return to;
}

lt::session_params parameters(const std::string& listen, const std::string& bootstrap) {
    using Pack = lt::settings_pack;
    Pack pack;
    pack.set_str(Pack::listen_interfaces, listen);
    // The default is a public router.
    pack.set_str(Pack::dht_bootstrap_nodes, bootstrap);
    pack.set_int(Pack::alert_mask, lt::alert_category::dht | lt::alert_category::error);
    pack.set_int(Pack::max_retry_port_bind, 0);
    // Several members may share a host or a private network, so addresses are not restricted.
    for (const int setting :
         {Pack::enable_upnp, Pack::enable_natpmp, Pack::enable_lsd, Pack::enable_incoming_tcp,
          Pack::enable_incoming_utp, Pack::listen_system_port_fallback,
          Pack::dht_restrict_routing_ips, Pack::dht_restrict_search_ips,
          Pack::dht_ignore_dark_internet, Pack::dht_prefer_verified_node_ids}) {
        pack.set_bool(setting, false);
    }
    pack.set_int(Pack::dht_block_ratelimit, 200);
    pack.set_int(Pack::dht_upload_rate_limit, 100'000);
    return {std::move(pack), {}};
}

std::optional<Request> read_request() {
    std::array<std::uint8_t, 4> length{};
    if (!subprocess::receive_all(kStream, reinterpret_cast<char*>(length.data()), length.size())) {
        return std::nullopt;
    }
    std::string bytes(load_big_endian<std::uint32_t>(length.data()), '\0');
    if (!subprocess::receive_all(kStream, bytes.data(), bytes.size())) return std::nullopt;
    return chain::decode<Request>(Buffer::copy_of(as_bytes(bytes)));
}

void perform(lt::session& session, const Request& request, const std::string& salt) {
    using Key = std::array<char, 32>;
    const auto* const item = std::get_if<member::SignedAddress>(&request);
    if (item == nullptr) {
        return session.dht_get_item(convert<Key>(std::get<cometbft::PublicKey>(request)), salt);
    }
    const auto fill = [own = *item](lt::entry& value, std::array<char, 64>& signature,
                                    std::int64_t& sequence, const std::string& /*salt*/) {
        value = own.address;
        signature = convert<std::array<char, 64>>(own.signature);
        sequence = own.sequence;
    };
    session.dht_put_item(convert<Key>(item->key), fill, salt);
}

/// Returns false on a fatal error.
bool report_alerts(lt::session& session) {
    std::vector<lt::alert*> alerts;
    session.pop_alerts(&alerts);
    for (const lt::alert* const alert : alerts) {
        if (lt::alert_cast<lt::listen_failed_alert>(alert) != nullptr) {
            std::fprintf(stderr, "dlog-dht: %s\n", alert->message().c_str());
            return false;
        }
        const auto* const found = lt::alert_cast<lt::dht_mutable_item_alert>(alert);
        if (found == nullptr || found->item.type() != lt::entry::string_t ||
            found->item.string().size() > kAddressBytesMax) {
            continue;
        }
        const member::SignedAddress address{convert<cometbft::PublicKey>(found->key), found->seq,
                                            found->item.string(),
                                            convert<cometbft::Signature>(found->signature)};
        subprocess::send_all(kStream, as_text(frame_item(address).view()));
    }
    return true;
}

int run(const std::string& chain_id, const std::string& listen, const std::string& bootstrap) {
    lt::session session(parameters(listen, bootstrap));
    while (report_alerts(session)) {
        pollfd stream{kStream, POLLIN, 0};
        if (::poll(&stream, 1, 100) <= 0) continue;
        const auto request = read_request();
        if (!request) return 0;
        perform(session, *request, chain_id);
    }
    return 1;
}

}  // namespace

}  // namespace dlog::dht

int main(int argc, char** argv) {
    if (argc != 3 && argc != 4) {
        std::fputs("dlog-dht is started by `dlog federation run --dht`\n", stderr);
        return 2;
    }
    return dlog::dht::run(argv[1], argv[2], argc == 4 ? argv[3] : "");
}
