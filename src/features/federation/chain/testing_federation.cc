#include "federation/chain/testing_federation.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"
#include "record/builder.h"

namespace dlog::chain::testing {

std::string member_name(int number) {
    return 'm' + std::to_string(number);
}

PrivateKey key_of(int number) {
    return PrivateKey(hash_of(number));
}

CharterPtr make_genesis(int members, Settings more) {
    Settings settings = {{"topic", "t"}};
    for (int i = 0; i < members; ++i) {
        settings["member." + member_name(i) + ".key"] = hex(key_of(i).public_key());
        settings["member." + member_name(i) + ".address"] = member_name(i) + ":1";
    }
    more.merge(settings);
    std::erase_if(more, [](const auto& setting) { return setting.second.empty(); });
    const auto charter = make_charter(std::move(more));
    DLOG_ASSERT(charter.has_value(), charter.error());
    return *charter;
}

Buffer make_batch(const std::vector<std::string>& values, std::int64_t first) {
    record::BatchSpec spec;
    spec.base_offset = Offset(first);
    record::BatchBuilder builder(spec);
    for (const std::string& value : values) builder.append(Timestamp{1}, {}, as_bytes(value));
    return builder.build().value();
}

Run make_run(CharterPtr charter, const std::vector<std::string>& values, std::int64_t first) {
    record::ReaderScratch scratch;
    RunBuilder builder(std::move(charter), scratch);
    const auto is_added = builder.add(make_batch(values, first).view(), Offset(first));
    DLOG_ASSERT(is_added.value());
    return builder.finish();
}

Run sign_run(const State& state, int member, Run run) {
    run.head.member = member_name(member);
    run.head.sequence = state.members.at(run.head.member).next_sequence;
    run.head.previous = state.members.at(run.head.member).last_run;
    run.head.signature = key_of(member).sign(run.head.signed_bytes(state.chain_id).view());
    return run;
}

std::vector<std::string> values_of(const Buffer& batches) {
    std::vector<std::string> values;
    record::ReaderScratch scratch;
    record::BatchSplitter splitter(batches.view());
    while (const auto batch = splitter.next().value()) {
        auto reader = record::BatchReader::open(batch->bytes, scratch).value();
        for (record::Record record; reader.next(record).value();) {
            values.emplace_back(as_text(record.value.value_or(ByteView())));
        }
    }
    return values;
}

cometbft::Commit make_commit(const Executed& executed, const std::vector<int>& signers) {
    const State& after = *executed.after;
    const cometbft::Vote vote{cometbft::VoteType::kPrecommit, after.height, 0, after.last_block};
    cometbft::Commit commit;
    for (const int signer : signers) {
        const PrivateKey key = key_of(signer);
        commit.signatures.push_back({executed.before->validators.find(key.public_key()).value(),
                                     key.sign(as_bytes(vote.signed_bytes(after.chain_id)))});
    }
    std::ranges::sort(commit.signatures, {}, &cometbft::Commit::Entry::validator);
    return commit;
}

}  // namespace dlog::chain::testing
