/// No input may make the parse tree reader throw or crash.
#include <cstddef>
#include <cstdint>

#include "statements/parser/transactions.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    (void)dlog::parser::parse_transaction_command({reinterpret_cast<const char*>(data), size});
    return 0;
}
