// For LD_PRELOAD: adds the seconds in the file CLOCK_OFFSET_FILE to the wall clock. The file is
// mapped, so a test can step the clock of a running process, and a reading costs no system call.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t* offset_s;
static int (*real_clock_gettime)(clockid_t, struct timespec*);

__attribute__((constructor)) static void map_offset(void) {
    const char* path = getenv("CLOCK_OFFSET_FILE");
    const int file = path ? open(path, O_RDONLY) : -1;
    if (file >= 0) {
        offset_s = mmap(NULL, sizeof *offset_s, PROT_READ, MAP_SHARED, file, 0);
        close(file);
    }
}

int clock_gettime(clockid_t clock, struct timespec* time) {
    // Another library's constructor may call this before ours has run.
    if (!real_clock_gettime) {
        real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    }
    const int result = real_clock_gettime(clock, time);
    if (offset_s && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) {
        time->tv_sec += *offset_s;
    }
    return result;
}

// A node starts its SQL engines without its environment, but on the same clock.
int posix_spawn(pid_t* pid, const char* path, const posix_spawn_file_actions_t* actions,
                const posix_spawnattr_t* attributes, char* const arguments[], char* const given[]) {
    enum { kVariablesMax = 1024 };
    char* variables[kVariablesMax + 3] = {0};
    int count = 0;
    for (char** one = environ; *one; ++one) {
        if (strstr(*one, "LD_PRELOAD=") == *one || strstr(*one, "CLOCK_OFFSET_FILE=") == *one) {
            variables[count++] = *one;
        }
    }
    while (*given && count < kVariablesMax) variables[count++] = *given++;
    __typeof__(posix_spawn)* real_posix_spawn = dlsym(RTLD_NEXT, "posix_spawn");
    return real_posix_spawn(pid, path, actions, attributes, arguments, variables);
}
