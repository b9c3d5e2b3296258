# The manual: `./dev docs` builds it, and `./dev docs serve` serves it. Every page of docs/ needs a line in `nav`.
site_name: DLog
site_description: A Kafka-compatible log and a PostgreSQL-compatible SQL database in one server
site_dir: build/site
dev_addr: 127.0.0.1:8000

theme:
  name: material
  font: false  # The site makes no external requests.
  features: [navigation.tabs, navigation.footer, search.highlight, content.code.copy]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}

plugins: [search]
hooks: [tools/mkdocs_hooks.py]
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true}

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

# MkDocs would take this page for the directory's index and drop README.md. The hook adds it under another URL.
exclude_docs: /formats/index.md

nav:
  - Tutorial:
      - Overview: index.md
      - tutorial/tutorial.md
      - tutorial/feature-tour.md
  - Guides:
      - Run a cluster:
          - guides/cluster/install.md
          - guides/cluster/operations.md
          - guides/cluster/clusters.md
          - guides/cluster/read-and-write-quorums.md
          - guides/cluster/autopilot.md
          - guides/cluster/dynamic-partitions.md
          - guides/cluster/kubernetes.md
          - guides/cluster/security.md
          - guides/cluster/tenants.md
          - guides/cluster/single-sign-on.md
          - guides/cluster/encryption-at-rest.md
          - guides/cluster/retention-locks.md
          - guides/cluster/capabilities.md
          - guides/cluster/wireguard-tunnel.md
          - guides/cluster/post-quantum-cryptography.md
          - guides/cluster/tiered-storage.md
          - guides/cluster/backup-and-restore.md
          - guides/cluster/object-stores.md
          - guides/cluster/disaster-recovery.md
          - guides/cluster/automatic-failover.md
          - guides/cluster/migrate-from-kafka.md
          - guides/cluster/web-console.md
          - guides/cluster/self-monitoring.md
      - Query with SQL:
          - guides/sql/sql.md
          - guides/sql/streams-and-tables.md
          - guides/sql/import-files.md
          - guides/sql/external-tables.md
          - guides/sql/copy.md
          - guides/sql/schema-registry.md
          - guides/sql/postgresql-compatibility.md
          - guides/sql/postgresql-applications.md
          - guides/sql/enums-and-domains.md
          - guides/sql/schemas.md
          - guides/sql/sql-functions.md
          - guides/sql/databases.md
          - guides/sql/transactions.md
          - guides/sql/materialized-views.md
          - guides/sql/change-data-capture.md
          - guides/sql/triggers.md
          - guides/sql/webassembly-functions.md
          - guides/sql/actors.md
          - guides/sql/actor-patterns.md
          - guides/sql/apache-flink-and-kafka-streams.md
          - guides/sql/columnar-storage.md
          - guides/sql/full-text-search.md
          - guides/sql/vector-search.md
          - guides/sql/hybrid-search.md
          - guides/sql/apache-iceberg-tables.md
          - guides/sql/spark.md
          - guides/sql/schema-migration.md
      - Use other data models:
          - guides/models/key-value-store.md
          - guides/models/conditional-records.md
          - guides/models/counters-ids-and-locks.md
          - guides/models/queues.md
          - guides/models/rules.md
          - guides/models/table-files.md
          - guides/models/property-graphs.md
          - guides/models/rdf-and-sparql.md
      - Verify records:
          - guides/verification/merkle-proofs.md
          - guides/verification/federated-topics.md
      - Write applications:
          - guides/applications/python-client.md
          - guides/applications/tensors.md
          - guides/applications/training.md
          - guides/applications/go-client.md
          - guides/applications/java-client.md
          - guides/applications/cpp-client.md
      - Store and query telemetry:
          - guides/telemetry/telemetry-ingestion.md
          - guides/telemetry/client-metrics.md
          - guides/telemetry/promql.md
          - guides/telemetry/jaeger-and-loki-apis.md
          - guides/telemetry/alerting.md
  - Reference:
      - reference/settings.md
      - reference/kafka-compatibility.md
      - reference/functions.md
      - reference/performance.md
      - reference/benchmarks.md
      - limitations.md
      - status.md
      - plan.md
      - reference/glossary.md
  - Internals:
      - architecture.md
      - internals/duckdb-overrides.md
      - File formats:
          - formats/README.md
          - formats/data-directory.md
          - formats/segment.md
          - formats/record-batch.md
          - formats/index.md
          - formats/time-index.md
          - formats/checkpoint.md
          - formats/commit-index.md
          - formats/group-journal.md
          - formats/metadata-log.md
          - formats/hash-ranges.md
          - formats/consumer-offsets.md
          - formats/transaction-state.md
          - formats/between-nodes.md
          - formats/registry.md
          - formats/column-files.md
          - formats/search-segments.md
          - formats/sample-blocks.md
          - formats/metric-packs.md
          - formats/table-file.md
          - formats/dataset.md
          - formats/tiered-storage.md
          - formats/iceberg.md
          - formats/backup.md
          - formats/mirror-journal.md
          - formats/failover-record.md
          - formats/tree.md
          - formats/record-leaf.md
          - formats/receipt.md
          - formats/keyring.md
          - formats/sealed-value.md
          - formats/resume-token.md
          - formats/serde.md
          - formats/pipelines.md
          - formats/actors.md
          - formats/coordination.md
          - formats/tunnel.md
          - formats/encryption.md
          - formats/federation.md
      - Design decisions:
          - decisions/0001-coalesced-sync.md
          - decisions/0002-loop.md
          - decisions/0003-connections-move.md
          - decisions/0004-own-command-line-parser.md
          - decisions/0005-served-unread.md
          - decisions/0006-figures.md
          - decisions/0007-groups-and-compaction.md
          - decisions/0008-raft-over-a-kafka-log.md
          - decisions/0009-failover.md
          - decisions/0010-new-disks.md
          - decisions/0011-replicated-figures.md
          - decisions/0012-spread-records.md
          - decisions/0013-acks-from-memory.md
          - decisions/0014-capacity.md
          - decisions/0015-short-syncs.md
          - decisions/0016-aborted-transactions.md
          - decisions/0017-many-topics.md
          - decisions/0018-commits.md
          - decisions/0019-encryption.md
          - decisions/0020-cluster-of-one.md
          - decisions/0021-sql-over-topics.md
          - decisions/0022-changing-tables.md
          - decisions/0023-proofs.md
          - decisions/0024-graphs-and-facts.md
          - decisions/0025-engine-processes.md
          - decisions/0026-row-index.md
          - decisions/0027-tails-and-ordered-indexes.md
          - decisions/0028-column-files.md
          - decisions/0029-postgresql-clients.md
          - decisions/0030-console.md
          - decisions/0031-live-views.md
          - decisions/0032-telemetry.md
          - decisions/0033-copies.md
          - decisions/0034-table-files.md
          - decisions/0035-keyed-partitions.md
          - decisions/0036-compaction-strategies.md
          - decisions/0037-build-and-tests.md
          - decisions/0038-postgresql-grammar.md
          - decisions/0039-group-commit.md
          - decisions/0040-commit-timestamps.md
          - decisions/0041-snapshots.md
          - decisions/0042-copies-at-a-snapshot.md
          - decisions/0043-column-ids.md
          - decisions/0044-versioned-catalog.md
          - decisions/0045-tensors.md
          - decisions/0046-import.md
          - decisions/0047-views-that-last.md
          - decisions/0048-resumable-subscriptions.md
          - decisions/0049-listener-discovery.md
          - decisions/0050-kubernetes.md
          - decisions/0051-schema-formats.md
          - decisions/0052-schema-registry.md
          - decisions/0053-change-data-capture.md
          - decisions/0054-rules.md
          - decisions/0055-acl-conditions.md
          - decisions/0056-webassembly.md
          - decisions/0057-pipelines.md
          - decisions/0058-actors.md
          - decisions/0059-wireguard-tunnel.md
          - decisions/0060-capabilities.md
          - decisions/0061-tiered-storage.md
          - decisions/0062-iceberg-in-the-object-store.md
          - decisions/0063-external-tables.md
          - decisions/0064-search-segments.md
          - decisions/0065-schemas.md
          - decisions/0066-row-ids-and-writes-in-with.md
          - decisions/0067-direct-plans.md
          - decisions/0068-keyed-scans-and-loads.md
          - decisions/0069-member-indexes-and-path-cache.md
          - decisions/0070-sample-blocks.md
          - decisions/0071-packed-samples.md
          - decisions/0072-post-quantum-cryptography.md
          - decisions/0073-federated-topics.md
          - decisions/0074-share-and-streams-groups.md
          - decisions/0075-coordination-primitives.md
          - decisions/0076-read-quorums.md
          - decisions/0077-autopilot.md
          - decisions/0078-splits-and-merges.md
          - decisions/0079-scheduled-backups.md
          - decisions/0080-automatic-failover.md
          - decisions/0081-encryption-at-rest.md
          - decisions/0082-locks-and-sign-on.md
          - decisions/0083-tenants.md
          - decisions/0084-suspended-sessions.md
          - decisions/0085-damaged-replicas.md
          - decisions/0086-health-and-metadata-leases.md
          - decisions/0087-core-and-features.md
          - decisions/0088-toolchain.md
          - decisions/0089-names-and-plans.md
          - decisions/0090-valid-time-and-graph-types.md
          - decisions/0091-statement-parser.md
  - FAQ: faq.md
