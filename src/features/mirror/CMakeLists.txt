dlog_module(mirror COLD HOT .)
dlog_feature(mirror COMMANDS mirror PROGRAM NEEDS proofs)
