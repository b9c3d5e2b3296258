/// `dlog prove`, `dlog notarize` and `dlog verify` obtain and verify receipts for records and
/// files.
#pragma once

namespace dlog::cli {

struct Invocation;

int prove(const Invocation& invocation);
int notarize(const Invocation& invocation);
/// Verifies a receipt offline.
int verify(const Invocation& invocation);

}  // namespace dlog::cli
