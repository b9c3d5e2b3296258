#include "translate/userfunctions/user_functions.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstring>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include <duckdb/catalog/catalog_entry/scalar_function_catalog_entry.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/storage/buffer_manager.hpp>

#include "base/hex.h"
#include "base/lru.h"
#include "base/sqlstate.h"
#include "base/text.h"
#include "base/trim.h"
#include "contract/node.h"
#include "crypto/digest/hash.h"
#include "duck/errors.h"
#include "duck/memory_limit.h"
#include "duck/vectors.h"
#include "schema/pipeline.h"
#include "translate/statement_rules.h"
#include "wasm/scalar.h"

namespace dlog::duck {
namespace {

/// The total size of the bytecode whose compiled form an engine keeps.
constexpr std::size_t kCachedModuleBytes = 8 << 20;
/// An instance's memory beside its linear memory: tables, mappings and host state.
constexpr std::size_t kInstanceOverheadBytes = 1 << 20;
constexpr std::size_t kPrintedBytesMax = 1000;
constexpr std::chrono::milliseconds kCompilationPoll(20);

[[noreturn]] void raise_for_function(const char* state, const std::string& name,
                                     const std::string& reason, std::string detail = {}) {
    raise({.sqlstate = state,
           .message = "function " + name + ": " + reason,
           .detail = std::move(detail)});
}

template <class T>
T usable_or_raise(wasm::Result<T> result, const std::string& name) {
    if (!result) raise_for_function(sqlstate::kObjectNotInPrerequisiteState, name, result.error());
    if constexpr (!std::is_void_v<T>) return *std::move(result);
}

wasm::Result<std::string> read_wasm_module(contract::Log& log, const contract::TopicPtr& topic,
                                           const schema::ModuleId& id) {
    DLOG_TRY(wasm::check_scalar_size(id.bytes));
    schema::ModuleAssembler assembler(id);
    const auto cursor = log.read({topic, 0, value_or_raise(log.range_of(topic, 0))});
    while (const contract::RecordsPtr records = value_or_raise(cursor->next())) {
        for (const contract::Record& each : records->all())
            assembler.add(each.key, each.value.data() ? std::optional(each.value) : std::nullopt);
    }
    std::optional<std::string> bytes = assembler.assemble();
    if (!bytes || hex(digest::hash_of(digest::Hash::kSha256, as_bytes(*bytes))) != id.sha256)
        return std::unexpected("its module is incomplete: wait for the deployment, or repeat it");
    return *std::move(bytes);
}

using Compilation = std::shared_future<wasm::Result<wasm::Module>>;

wasm::Result<wasm::Module> await_compilation(duckdb::ClientContext& context,
                                             const Compilation& compilation) {
    while (compilation.wait_for(kCompilationPoll) != std::future_status::ready) {
        if (context.interrupted) throw duckdb::InterruptException();
    }
    return compilation.get();
}

/// Unlike a mutex, it can be released by another thread.
class CompilerLock {
  public:
    struct Release {
        void operator()(CompilerLock* owner) const {
            const std::lock_guard lock(owner->mutex_);
            owner->is_taken_ = false;
            owner->released_.notify_one();
        }
    };
    using Turn = std::unique_ptr<CompilerLock, Release>;

    /// Returns null if the lock stays taken for `kCompilationPoll`.
    Turn try_take() {
        std::unique_lock lock(mutex_);
        if (!released_.wait_for(lock, kCompilationPoll, [this] { return !is_taken_; })) return {};
        is_taken_ = true;
        return Turn(this);
    }

  private:
    std::mutex mutex_;
    std::condition_variable released_;
    bool is_taken_ = false;
};

void check_on_node(contract::Log& log, std::string_view bytecode, const std::string& name) {
    contract::Node* const node = log.node();
    if (node == nullptr) reject_user_function("a background task", name);
    const contract::Result<void> checked = node->check_module(bytecode);
    if (checked) return;
    contract::Error error = checked.error();
    if (error.sqlstate == sqlstate::kObjectNotInPrerequisiteState)
        error.message = "function " + name + ": " + error.message;
    raise(error);
}

/// The compiler aborts its process if it exhausts the memory, and cannot be interrupted. So:
/// 1. The statement waits until no other module is being checked or compiled.
/// 2. The node compiles the module in a process whose memory and time are limited. Whether `deploy`
///    has done so is unknown, because any Kafka client can write a function's topic.
/// 3. The engine compiles it again, because native code from that process cannot be trusted. This
///    happens on a thread of its own, which a cancelled statement leaves behind.
wasm::Module compiled_module(duckdb::ClientContext& context, contract::Log& log,
                             const contract::TopicPtr& topic, const schema::ModuleId& id,
                             const std::string& name) {
    static std::mutex cache_mutex;
    static Lru<Compilation> cache(kCachedModuleBytes);
    static CompilerLock compiler;
    // With the hash alone, a definition could name the module of a topic that its user cannot read.
    const std::string key = topic->id + '/' + id.sha256;
    const auto find_cached = [&] {
        const std::lock_guard lock(cache_mutex);
        const Compilation* const known = cache.find(key);
        return known == nullptr ? Compilation() : *known;
    };
    CompilerLock::Turn turn;
    Compilation compilation = find_cached();
    while (!compilation.valid() && turn == nullptr) {
        if (context.interrupted) throw duckdb::InterruptException();
        turn = compiler.try_take();
        compilation = find_cached();
    }
    if (!compilation.valid()) {
        std::string bytes = usable_or_raise(read_wasm_module(log, topic, id), name);
        check_on_node(log, bytes, name);
        std::packaged_task compile(
            [code = std::move(bytes)] { return wasm::Module::compile(as_bytes(code)); });
        compilation = compile.get_future();
        // A statement that gets the next turn must find this entry.
        const std::lock_guard lock(cache_mutex);
        std::thread([task = std::move(compile), held = std::move(turn)]() mutable {
            task();
        }).detach();
        cache.put(key, compilation, std::max<std::size_t>(id.bytes, 64 << 10));
    }
    turn.reset();
    return usable_or_raise(await_compilation(context, compilation), name);
}

struct UserFunction : duckdb::ScalarFunctionInfo {
    std::string name;
    wasm::Module module;
    wasm::Signature signature;
    std::vector<std::string> environment;
};

/// The instance of one call site on one thread. Its memory counts toward the engine's limit.
class UserFunctionInstance : public duckdb::FunctionLocalState {
  public:
    UserFunctionInstance(const UserFunction& function, duckdb::ClientContext& context)
        : function_(function),
          context_(context),
          buffers_(duckdb::BufferManager::GetBufferManager(context)),
          arguments_(function.signature.arguments.size()) {}
    ~UserFunctionInstance() override { buffers_.FreeReservedMemory(reserved_bytes_); }

    void run(duckdb::DataChunk& input, duckdb::Vector& result) {
        input.Flatten();
        const auto write = [&](std::size_t row) {
            return take_arguments(input, row) && put_result(call(), result, row);
        };
        fill(input, result, write, /*is_volatile=*/true);
    }

  private:
    static std::size_t width_of(const duckdb::Vector& vector) {
        return duckdb::GetTypeIdSize(vector.GetType().InternalType());
    }
    static bool holds_bytes(const duckdb::Vector& vector) {
        return vector.GetType().InternalType() == duckdb::PhysicalType::VARCHAR;
    }

    /// Returns false if an argument is NULL.
    bool take_arguments(duckdb::DataChunk& input, std::size_t row) {
        for (std::size_t i = 0; i < arguments_.size(); ++i) {
            duckdb::Vector& column = input.data[i];
            if (duckdb::FlatVector::IsNull(column, row)) return false;
            if (holds_bytes(column)) {
                const auto& text = duckdb::FlatVector::GetData<duckdb::string_t>(column)[row];
                arguments_[i].bytes = {text.GetData(), text.GetSize()};
            } else {
                const std::size_t width = width_of(column);
                std::memcpy(arguments_[i].number.bytes, column.GetData() + row * width, width);
            }
        }
        return true;
    }

    static bool put_result(const wasm::Cell& cell, duckdb::Vector& result, std::size_t row) {
        if (cell.is_null) return false;
        if (holds_bytes(result)) {
            check_value_size(cell.bytes.size());
            duckdb::FlatVector::GetData<duckdb::string_t>(result)[row] =
                duckdb::StringVector::AddStringOrBlob(result, cell.bytes.data(), cell.bytes.size());
        } else if (result.GetType() == duckdb::LogicalType::BOOLEAN) {
            duckdb::FlatVector::GetData<bool>(result)[row] = cell.number.i32 != 0;
        } else {
            const std::size_t width = width_of(result);
            std::memcpy(result.GetData() + row * width, cell.number.bytes, width);
        }
        return true;
    }

    wasm::Cell call() {
        if (context_.interrupted) throw duckdb::InterruptException();
        if (!scalar_) start();
        const wasm::Result<wasm::Cell> cell = scalar_->call(arguments_);
        if (!cell) {
            // TRY() may go on to the next row, which must not see the remains of this one.
            const std::string printed = scalar_->instance().system().error;
            scalar_.reset();
            raise_for_function(sqlstate::kExternalRoutineException, function_.name, cell.error(),
                               printable(trim(printed).substr(0, kPrintedBytesMax)));
        }
        reserve(kInstanceOverheadBytes + scalar_->instance().memory_bytes());
        return *cell;
    }

    void start() {
        const auto now = duckdb::MetaTransaction::Get(context_).start_timestamp;
        wasm::System system{.arguments = {function_.name},
                            .environment = function_.environment,
                            .wall_ns = static_cast<std::uint64_t>(now.value) * 1000};
        scalar_ = usable_or_raise(wasm::Scalar::create(function_.module, function_.name,
                                                       function_.signature, std::move(system)),
                                  function_.name);
    }

    void reserve(std::size_t bytes) {
        if (bytes <= reserved_bytes_) return;
        buffers_.ReserveMemory(bytes - reserved_bytes_);
        reserved_bytes_ = bytes;
    }

    const UserFunction& function_;
    duckdb::ClientContext& context_;
    duckdb::BufferManager& buffers_;
    std::vector<wasm::Cell> arguments_;
    std::optional<wasm::Scalar> scalar_;
    std::size_t reserved_bytes_ = 0;
};

duckdb::LogicalType logical_type_of(wasm::SqlType type) {
    using enum duckdb::LogicalTypeId;
    constexpr duckdb::LogicalTypeId kTypes[] = {BOOLEAN, INTEGER, BIGINT, FLOAT,
                                                DOUBLE,  VARCHAR, BLOB};
    static_assert(std::size(kTypes) == std::to_underlying(wasm::SqlType::kBytea) + 1);
    return kTypes[std::to_underlying(type)];
}

void run_user_function(duckdb::DataChunk& input, duckdb::ExpressionState& state,
                       duckdb::Vector& result) {
    auto& instance = *duckdb::ExecuteFunctionState::GetFunctionState(state);
    static_cast<UserFunctionInstance&>(instance).run(input, result);
}

duckdb::ScalarFunction scalar_function_of(duckdb::shared_ptr<UserFunction> defined) {
    duckdb::ScalarFunction function(defined->name, {}, logical_type_of(defined->signature.result),
                                    run_user_function);
    for (const wasm::SqlType type : defined->signature.arguments)
        function.arguments.push_back(logical_type_of(type));
    function.SetVolatile();
    function.SetFallible();
    function.SetInitStateCallback(
        [](duckdb::ExpressionState& state, const duckdb::BoundFunctionExpression& call,
           duckdb::FunctionData*) -> duckdb::unique_ptr<duckdb::FunctionLocalState> {
            return duckdb::make_uniq<UserFunctionInstance>(
                call.function.function_info->Cast<UserFunction>(), state.GetContext());
        });
    // Otherwise PREPARE would keep a function that has been replaced or revoked.
    function.SetModifiedDatabasesCallback(
        [](duckdb::ClientContext&, duckdb::FunctionModifiedDatabasesInput& input) {
            input.properties.always_require_rebind = true;
        });
    function.function_info = std::move(defined);
    return function;
}

std::unique_ptr<duckdb::CatalogEntry> make_user_function(duckdb::ClientContext& context,
                                                         duckdb::SchemaCatalogEntry& parent,
                                                         contract::Log& log,
                                                         const contract::TopicPtr& topic) {
    auto defined = duckdb::make_shared_ptr<UserFunction>();
    const std::string name =
        topic->name.substr(0, topic->name.size() - schema::kFunctionEnding.size());
    if (!topic->pipeline)
        raise(sqlstate::kWrongObjectType, name + " is not an SQL function",
              "SQL can call only a function that was deployed with --sql.");
    const schema::Pipeline& pipeline = *topic->pipeline;
    defined->name = name;
    defined->signature = usable_or_raise(wasm::parse_signature(pipeline.signature), name);
    defined->module = compiled_module(context, log, topic, pipeline.module, name);
    for (const auto& [variable, value] : pipeline.environment)
        defined->environment.push_back(variable + '=' + value);
    duckdb::CreateScalarFunctionInfo info(scalar_function_of(std::move(defined)));
    info.internal = false;
    return std::make_unique<duckdb::ScalarFunctionCatalogEntry>(parent.catalog, parent, info);
}

/// The binder refers to entries without owning them.
struct UserFunctionEntries : duckdb::ClientContextState {
    using ClientContextState::TransactionRollback;
    void TransactionCommit(duckdb::MetaTransaction&, duckdb::ClientContext&) override {
        by_definition.clear();
    }
    void TransactionRollback(duckdb::MetaTransaction&, duckdb::ClientContext&) override {
        by_definition.clear();
    }

    std::mutex mutex;
    std::map<std::string, std::unique_ptr<duckdb::CatalogEntry>> by_definition;
};

}  // namespace

duckdb::CatalogEntry* find_user_function(duckdb::ClientContext& context,
                                         duckdb::SchemaCatalogEntry& schema, contract::Log& log,
                                         const std::string& name) {
    // DuckDB searches this catalog first, so any user could otherwise replace lower() for all.
    if (is_builtin_entry(context, duckdb::CatalogType::MACRO_ENTRY, name)) return nullptr;
    const contract::TopicPtr topic = value_or_raise(log.find(schema::function_topic_of(name)));
    if (!topic) return nullptr;
    value_or_raise(log.check_current(*topic));
    if (!topic->is_readable)
        raise(sqlstate::kInsufficientPrivilege, "permission denied for function " + name,
              "Calling it requires Read on the topic " + topic->name + '.');
    const auto entries =
        context.registered_state->GetOrCreate<UserFunctionEntries>("dlog_user_functions");
    const std::lock_guard lock(entries->mutex);
    auto& entry = entries->by_definition[topic->id + ' ' + topic->name + ' ' +
                                         (topic->pipeline ? pipeline_text(*topic->pipeline) : "")];
    if (!entry) entry = make_user_function(context, schema, log, topic);
    return entry.get();
}

bool is_user_function(const duckdb::ScalarFunction& function) {
    return dynamic_cast<const UserFunction*>(function.function_info.get()) != nullptr;
}

bool is_user_function(const duckdb::CatalogEntry& entry) {
    return entry.type == duckdb::CatalogType::SCALAR_FUNCTION_ENTRY &&
           is_user_function(
               entry.Cast<duckdb::ScalarFunctionCatalogEntry>().functions.functions[0]);
}

void reject_user_function(const std::string& subject, const std::string& name) {
    reject(subject + " cannot call the WebAssembly function " + name,
           "Its results may change. Call it in the query, or store them in a table.");
}

}  // namespace dlog::duck
