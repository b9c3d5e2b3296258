/// The HTTP endpoint of a member or observer. It serves no records, and needs no authentication:
/// headers are meant for outsiders, and a transaction carries its own signatures.
///
/// | POST /                   | CometBFT's JSON-RPC methods `commit` and `validators` |
/// | GET /commit, /validators | the same, with the parameter `height`                 |
/// | GET /websocket           | opens and closes, which CometBFT's light client needs |
/// | GET /status, /metrics    | `federation/member/report.h`                                     |
/// | GET /account?name=NAME   | the signers, balance and nonce of an account          |
/// | POST /transaction        | submits a transaction, given as JSON                  |
#pragma once

#include "federation/cli/federator/archive.h"
#include "federation/cli/federator/driver.h"
#include "port/net.h"

namespace dlog::federator {

/// Returns once the driver is stopping and `listener` is closed.
[[nodiscard]] Task<void> serve_rpc(Driver& driver, Archive& archive, port::Listener& listener);

}  // namespace dlog::federator
