#include "federation/cli/dht/messages.h"

#include "federation/chain/encoding.h"

namespace dlog::dht {

Buffer frame_request(const Request& request) {
    return chain::encode(chain::encode(request));
}

Buffer frame_item(const member::SignedAddress& item) {
    return chain::encode(chain::encode(item));
}

}  // namespace dlog::dht
