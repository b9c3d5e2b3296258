snapshots:
  - name: orders_history
    relation: source('raw', 'orders')
    config: {schema: history, unique_key: id, strategy: timestamp, updated_at: updated_at}
  - name: customers_history
    relation: source('raw', 'customers')
    config: {schema: history, unique_key: id, strategy: check, check_cols: all, hard_deletes: invalidate}
