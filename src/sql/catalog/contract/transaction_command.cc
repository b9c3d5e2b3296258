#include "contract/transaction_command.h"

namespace dlog::contract {

std::string TransactionModes::text() const {
    std::string text;
    if (!isolation.empty()) text += " ISOLATION LEVEL " + isolation;
    if (is_read_only) text += *is_read_only ? " READ ONLY" : " READ WRITE";
    if (is_deferrable) text += *is_deferrable ? " DEFERRABLE" : " NOT DEFERRABLE";
    return text;
}

}  // namespace dlog::contract
