/* A C API (libdlog_verify.so) that verifies DLog proofs offline: receipts (inclusion proofs) of
 * records and files, and consistency proofs of logs. examples/verify.py calls it from Python.
 *
 * Receipts, checkpoints and keys are null-terminated strings. Each check returns DLOG_PROVEN or
 * an error code, and writes a null-terminated message to `text`, truncated to fit `text_size`
 * bytes. `text` may be NULL if `text_size` is 0. All functions are stateless and thread-safe. */
#ifndef DLOG_VERIFY_H
#define DLOG_VERIFY_H

#include <stddef.h>
#include <stdint.h>

#define DLOG_EXPORT __attribute__((visibility("default")))

#ifdef __cplusplus
extern "C" {
#endif

/* NOLINTBEGIN(readability-identifier-naming): names as C has them */

enum {
    DLOG_PROVEN = 0,
    DLOG_MALFORMED = 1, /* invalid format, or a proof of the wrong kind */
    DLOG_UNTRUSTED = 2, /* not signed by the given key */
    DLOG_FORGED = 3     /* a signature or hash is wrong, or the file or record differs */
};

/* Computes the BLAKE3 hash of `size` bytes, as dlog_verify_file expects it. */
DLOG_EXPORT void dlog_hash(const void* bytes, size_t size, unsigned char hash[32]);

/* Verifies that `receipt` proves a notarized file with this hash. `key` is the log's public key,
 * "NAME+ID+KEY", or the key list that a node publishes under `keys`. If `key` is NULL, the key
 * in the receipt is used, and `text` names it. */
DLOG_EXPORT int dlog_verify_file(const char* receipt, const unsigned char hash[32], const char* key,
                                 char* text, size_t text_size);

/* Bytes that the caller owns. NULL `data` is a null key or value, not an empty one. */
struct dlog_bytes {
    const void* data;
    size_t size;
};
struct dlog_record_header {
    struct dlog_bytes key;
    struct dlog_bytes value;
};
/* A record as a consumer reads it. `timestamp_ms` is in milliseconds since the Unix epoch. */
struct dlog_record {
    int64_t offset;
    int64_t timestamp_ms;
    struct dlog_bytes key;
    struct dlog_bytes value;
    const struct dlog_record_header* headers;
    size_t header_count;
};

/* Verifies that `receipt` proves this record. If `record` is NULL, verifies only the record
 * embedded in the receipt. `key` is described at dlog_verify_file. */
DLOG_EXPORT int dlog_verify_record(const char* receipt, const struct dlog_record* record,
                                   const char* key, char* text, size_t text_size);

/* Verifies that a log has only been appended to since `checkpoint`, a signed note. `growth` is
 * the consistency proof with the newer checkpoint, in the format of c2sp.org/tlog-witness. Both
 * checkpoints must be signed by `key`, which must not be NULL. */
DLOG_EXPORT int dlog_verify_growth(const char* checkpoint, const char* growth, const char* key,
                                   char* text, size_t text_size);

/* NOLINTEND(readability-identifier-naming) */

#ifdef __cplusplus
}
#endif

#endif
