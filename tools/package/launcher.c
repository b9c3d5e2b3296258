// Starts a program of the tarball with the tarball's own loader and libraries.
//
// A program names its loader by an absolute path, and the tarball may be unpacked anywhere. This
// launcher is linked statically, so it needs no loader itself. Its own name says which program it
// starts. tarball.py shows the file layout.
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

// As in shells: the program was not found, or could not be run.
enum { kCannotRun = 127 };

static _Noreturn void fail(const char* path) {
    fprintf(stderr, "dlog: cannot run %s: %s\n", path, strerror(errno));
    fputs("  keep the unpacked directory intact, and link to its bin/dlog instead of copying it\n",
          stderr);
    exit(kCannotRun);
}

static char* path_of(const char* folder, const char* below, const char* name) {
    char* path = NULL;
    if (asprintf(&path, "%s/%s/%s", folder, below, name) < 0) fail(name);
    return path;
}

int main(int count, char** arguments) {
    char folder[PATH_MAX];
    // The second path is for roots without /proc.
    const char* const called = (const char*)getauxval(AT_EXECFN);
    if (realpath("/proc/self/exe", folder) == NULL && realpath(called, folder) == NULL) {
        fail(called);
    }
    char* const slash = strrchr(folder, '/');
    *slash = '\0';
    char* const name = slash + 1;

    // The loader expands $ORIGIN to the program's directory, which may then have a colon in its
    // name.
    char* const first[] = {name, "--inhibit-cache", "--library-path", "$ORIGIN",
                           path_of(folder, "bundled", name)};
    const size_t first_count = sizeof(first) / sizeof(first[0]);
    char** const all = calloc(first_count + (size_t)count + 1, sizeof(char*));
    if (all == NULL) fail(name);
    memcpy(all, first, sizeof(first));
    for (int i = 1; i < count; ++i) all[first_count + (size_t)i - 1] = arguments[i];

    // The process is named after the link that it is started by, so `ps` and `top` show "dlog".
    const char* const loader = path_of(folder, "names", name);
    execv(loader, all);
    fail(loader);
}
