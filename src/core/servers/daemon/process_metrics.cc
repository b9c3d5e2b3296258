#include "daemon/process_metrics.h"

#include <dirent.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <string_view>

namespace dlog::daemon {

namespace {

std::uint64_t resident_bytes() {
    std::FILE* file = std::fopen("/proc/self/statm", "r");
    if (file == nullptr) return 0;
    unsigned long long total = 0;
    unsigned long long resident = 0;
    const int count = std::fscanf(file, "%llu %llu", &total, &resident);
    std::fclose(file);
    return count == 2 ? resident * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)) : 0;
}

std::uint64_t open_files() {
    DIR* dir = ::opendir("/proc/self/fd");
    if (dir == nullptr) return 0;
    std::uint64_t count = 0;
    while (const dirent* entry = ::readdir(dir)) {
        if (entry->d_name[0] != '.') ++count;
    }
    ::closedir(dir);
    return count > 0 ? count - 1 : 0;  // excludes the descriptor of `dir`
}

void append(std::string& out, std::string_view name, std::string_view type, std::string_view help,
            double value) {
    char number[64];
    std::snprintf(number, sizeof(number), "%.17g", value);
    out += "# HELP ";
    out += name;
    out += ' ';
    out += help;
    out += "\n# TYPE ";
    out += name;
    out += ' ';
    out += type;
    out += '\n';
    out += name;
    out += ' ';
    out += number;
    out += '\n';
}

}  // namespace

Duration process_cpu_time() {
    rusage usage{};
    if (::getrusage(RUSAGE_SELF, &usage) != 0) return {};
    const auto span_of = [](const timeval& time) {
        return seconds(time.tv_sec) + microseconds(time.tv_usec);
    };
    return span_of(usage.ru_utime) + span_of(usage.ru_stime);
}

std::string process_metrics_text() {
    std::string out;
    append(out, "process_resident_memory_bytes", "gauge", "Resident memory.",
           static_cast<double>(resident_bytes()));
    append(out, "process_cpu_seconds_total", "counter", "User and system CPU time.",
           process_cpu_time().seconds());
    append(out, "process_open_fds", "gauge", "Open file descriptors.",
           static_cast<double>(open_files()));
    return out;
}

}  // namespace dlog::daemon
