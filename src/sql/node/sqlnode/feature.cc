/// Registers SQL with the node.
#include "daemon/feature.h"

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "daemon/listeners.h"
#include "kafka/gateway.h"
#include "lockmanager/lock_manager.h"
#include "node/core.h"
#include "objects/location.h"
#include "sqlnode/column_files.h"
#include "sqlnode/engine_command.h"
#include "sqlnode/service.h"
#include "sqlnode/settings.h"

namespace dlog::sqlnode {

namespace {

void add_parts(node::Core& core) {
    core.parts.add<lockmanager::LockManager>(core);
    core.part<kafka::Gateway>().set_column_file_counter(count_column_files);
}

/// Resolves symbolic links, as far as the path exists. The result ends with a slash.
std::string real_directory(const std::string& path) {
    std::error_code error;
    const std::filesystem::path absolute = std::filesystem::absolute(path, error);
    const std::filesystem::path real = std::filesystem::weakly_canonical(absolute, error);
    return (error ? absolute.lexically_normal() : real) / "";
}

daemon::ConfigResult<void> check_external_directories(const daemon::Config& config) {
    std::vector<std::string> own = {config.text("data.dir")};
    for (const std::string_view key : {"tier.url", "backup.url"}) {
        if (daemon::find_config_key(key) < 0) continue;
        const auto store = objects::parse_location(config.text(key));
        if (store && store->scheme.empty()) own.push_back(store->text);
    }
    for (const std::string& directory : external_directories(config)) {
        const std::string real = real_directory(directory);
        for (const std::string& path : own) {
            const std::string other = real_directory(path);
            if (!real.starts_with(other) && !other.starts_with(real)) continue;
            return unexpected(daemon::ConfigError{"sql.external.directories: " + directory +
                                                  " overlaps " + path +
                                                  ", which holds the node's own data"});
        }
    }
    return {};
}

daemon::ServiceResult configure(daemon::Setup& setup) {
    DLOG_TRY(check_external_directories(setup.config));
    DLOG_TRY(check_engine_memory(setup.config));
    DLOG_TRY_ASSIGN(auto listener,
                    daemon::make_postgres_listener(setup.config, setup.node.listeners));
    if (listener) setup.other_listeners.push_back(*listener);
    return std::make_unique<Service>(std::move(listener));
}

}  // namespace

daemon::Feature node_feature() {
    return {.settings = feature_settings, .add_parts = add_parts, .configure = configure};
}

}  // namespace dlog::sqlnode
