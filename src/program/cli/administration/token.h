/// `dlog token`: manages delegation tokens, which let programs act for a user for a limited time.
#pragma once

namespace dlog::cli {

struct Invocation;

int token_create(const Invocation& invocation);
int token_list(const Invocation& invocation);
int token_renew(const Invocation& invocation);
int token_expire(const Invocation& invocation);

}  // namespace dlog::cli
