// Fuzzes a backup's files. A state or definition that parses must round-trip, and a piece must not
// give a tree a leaf that it does not contain.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "transfer/access_plan.h"
#include "transfer/cluster_state.h"
#include "transfer/merkle_trees.h"
#include "transfer/topics.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::transfer;
    const dlog::ByteView bytes(data, size);
    if (const auto state = parse_cluster_state(dlog::as_text(bytes))) {
        const std::string text = cluster_state_json(*state);
        if (cluster_state_json(parse_cluster_state(text).value()) != text) std::abort();
        ClusterState present;
        present.rules.emplace();
        present.roles.emplace();
        (void)plan_access(present, *state, *state, {});
    }
    if (const auto definition = parse_definition(dlog::as_text(bytes))) {
        if (parse_definition(definition_json(*definition)).value() != *definition) std::abort();
        (void)needed_topics(*definition);
    }
    TreeCheck tree;
    if (tree.take_piece(dlog::Buffer::copy_of(bytes))) {
        (void)tree.add({}, dlog::Offset(INT64_MAX));
        if (tree.head().size == 0 || tree.head().size > size / 32) std::abort();
    }
    return 0;
}
