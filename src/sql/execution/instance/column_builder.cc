#include "instance/column_builder.h"

#include <algorithm>
#include <string>

#include <duckdb/storage/buffer_manager.hpp>

#include "base/sqlstate.h"
#include "columnstore/column_copies.h"
#include "duck/errors.h"
#include "iceberg/columnar/build_request.h"
#include "iceberg/columnar/export_request.h"

namespace dlog::duck {
namespace {

[[noreturn]] void raise_build_failure(std::string_view reason, const Pause& pause) {
    if (!pause()) throw duckdb::InterruptException();
    raise(sqlstate::kSystemError, "the column builder failed: " + std::string(reason),
          "The job will be retried. Set columns=never on the topic to stop the retries.");
}

/// Validates the builder's response. Its offsets may differ from the job's: the builder may end a
/// file early, and it exports a keyed table at its own snapshot.
bool is_result_of(const ColumnJob& job, const columnar::BuildResponse& response) {
    const bool is_keyed = job.target.partition == kRowsPartition;
    columnar::FileName expected = job.target;
    expected.checksum = response.name.checksum;
    if (is_keyed) expected.epoch = response.name.epoch;
    if (is_keyed || response.name.offsets.end < expected.offsets.end)
        expected.offsets.end = response.name.offsets.end;
    return response.name == expected &&
           std::ssize(response.sources) == (is_keyed ? job.topic->partition_count : 0);
}

BuiltFile request_build(const ColumnJob& job, ColumnStore& store, contract::Log& log,
                        const Pause& pause) {
    columnar::BuildRequest request{.topic = job.topic->name, .target = job.target};
    for (const ColumnFilePtr& input : job.inputs) request.inputs.push_back(input->name());
    const auto copy = log.find_copy(job.topic, request.text(), 0);
    if (!copy) raise_build_failure("it did not accept the job", pause);
    const std::string_view head = next_piece(*copy, pause).value_or("it exited during the job");
    const auto response = columnar::parse_build_response(head);
    if (!response) raise_build_failure(head, pause);
    if (!is_result_of(job, *response)) raise_build_failure("it sent the wrong file", pause);
    BuiltFile built{.file = receive_file(*copy, store, response->name, job.replaced_bytes, pause),
                    .row_count = response->row_count};
    if (!built.file) raise_build_failure("its file arrived incomplete", pause);
    for (const auto& [offsets, epoch] : response->sources)
        built.ranges.push_back({.first = offsets.first, .end = offsets.end, .epoch = epoch});
    return built;
}

/// Whether the topic still has the definition for which the file was requested.
bool is_target_current(const columnar::FileName& target, const contract::Topic& topic,
                       bool is_merge) {
    if (topic.id != target.topic_id || !topic.secrecy.empty()) return false;
    if (target.partition == kRowsPartition)
        return topic.is_keyed() && target.columns == hash_of_table(topic);
    if (target.sorted_by == 0 && is_merge && target.clustering != hash_of_clustering(topic))
        return false;
    return may_have_files(topic) && target.columns == hash_of_columns(topic);
}

/// Lowers the memory limit of the whole process while it exists.
class LowerMemoryLimit {
  public:
    LowerMemoryLimit(duckdb::ClientContext& context, duckdb::idx_t bytes)
        : buffers_(duckdb::BufferManager::GetBufferManager(context)),
          earlier_bytes_(buffers_.GetMaxMemory()) {
        buffers_.SetMemoryLimit(std::min(bytes, earlier_bytes_));
    }
    LowerMemoryLimit(const LowerMemoryLimit&) = delete;
    LowerMemoryLimit& operator=(const LowerMemoryLimit&) = delete;
    ~LowerMemoryLimit() { buffers_.SetMemoryLimit(earlier_bytes_); }

  private:
    duckdb::BufferManager& buffers_;
    const duckdb::idx_t earlier_bytes_;
};

/// The sort of a clustered file would fill any limit before it spills, and the builder's memory
/// comes on top of the engines'. The builder runs one job at a time, so no other is affected.
BuiltFile merge_in_builder(const ColumnWriter& writer, const std::vector<ColumnFilePtr>& inputs,
                           std::size_t memory_bytes) {
    // With less, the sort spills the same blocks repeatedly, and takes three times as long.
    constexpr std::size_t kSortBytesMin = std::size_t{384} << 20;
    try {
        const LowerMemoryLimit limit(writer.context, std::max(memory_bytes / 2, kSortBytesMin));
        return writer.merge(inputs);
    } catch (const std::exception& thrown) {
        if (duckdb::ErrorData(thrown).Type() != duckdb::ExceptionType::OUT_OF_MEMORY) throw;
    }
    // Very wide rows need more.
    return writer.merge(inputs);
}

}  // namespace

BuiltFile ColumnBuilder::build(const ColumnJob& job, ColumnStore& store, contract::Log& log,
                               const Pause& pause) const {
    if (options_.uses_builder) return request_build(job, store, log, pause);
    const auto session = connect_(log);
    if (job.target.partition == kRowsPartition)
        return write_table_file(*session, store, *job.topic, job.replaced_bytes,
                                options_.column_group_rows, pause);
    begin_transaction(*session);
    const ColumnWriter maker{.context = session->context(),
                             .store = store,
                             .topic = job.topic,
                             .target = job.target,
                             .replaced_bytes = job.replaced_bytes,
                             .group_rows = options_.column_group_rows,
                             .pause = pause};
    if (job.inputs.empty()) return maker.make(log);
    if (job.target.sorted_by != 0) return maker.sort(*job.inputs.front());
    return options_.is_builder ? merge_in_builder(maker, job.inputs, options_.memory_bytes)
                               : maker.merge(job.inputs);
}

std::unique_ptr<contract::TableCopy> ColumnBuilder::serve(std::string_view request,
                                                          contract::Log& log,
                                                          const Pause& pause) const {
    const auto parsed = columnar::parse_build_request(request);
    const auto exported = columnar::parse_export_request(request);
    if (!parsed && !exported) return nullptr;
    try {
        if (exported) return serve_export(*exported, *connect_(log), log, options_, pause);
        ColumnJob job{.topic = value_or_raise(log.find(parsed->topic)), .target = parsed->target};
        if (!job.topic || !is_target_current(job.target, *job.topic, !parsed->inputs.empty()))
            return stream_file("the topic changed after the job was planned", nullptr);
        for (const columnar::FileName& name : parsed->inputs)
            job.inputs.push_back(std::make_shared<ColumnFile>(options_.columns_dir, name));
        ColumnStore scratch(options_.spill_dir, options_.columns_bytes);
        const BuiltFile built = build(job, scratch, log, pause);
        scratch.remove(built.file);
        columnar::BuildResponse response{.name = built.file->name(), .row_count = built.row_count};
        for (const contract::OffsetRange& range : built.ranges)
            response.sources.push_back({{range.first, range.end}, range.epoch});
        return stream_file(response.text(), built.file);
    } catch (const std::exception& thrown) {
        return stream_file(error_from(duckdb::ErrorData(thrown), {}).message, nullptr);
    }
}

}  // namespace dlog::duck
