// A backup's files in any bytes: a state or a definition that is read is written back the same, and
// a piece gives a tree no leaf that it lacks.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "transfer/access_plan.h"
#include "transfer/cluster_state.h"
#include "transfer/topics.h"
#include "transfer/trees.h"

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
