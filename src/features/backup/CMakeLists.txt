dlog_module(backup COLD_FILES choose_backup cli/ create foreign_keys history incremental manifest manifest_parse prune
    restore sequences)
dlog_module(backup/node COLD)
dlog_feature(backup NODE backup/node COMMANDS backup NEEDS proofs)
