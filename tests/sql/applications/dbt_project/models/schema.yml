sources:
  - name: raw
    tables:
      - name: customers
      - name: orders
        config:
          loaded_at_field: updated_at
          freshness:
            error_after: {count: 100000, period: day}
models:
  - name: revenue
    description: The revenue from each customer.
    columns:
      - name: customer_id
        description: The customer's id.
        data_tests:
          - unique
          - not_null
          - relationships:
              arguments: {to: "ref('stg_customers')", field: id}
  - name: stg_orders
    columns:
      - name: status
        data_tests:
          - accepted_values:
              arguments: {values: [placed, shipped]}
              config: {store_failures: true}
  - name: contracted
    config:
      contract: {enforced: true}
    columns:
      - {name: id, data_type: integer, constraints: [{type: primary_key}]}
      - {name: name, data_type: text, constraints: [{type: not_null}]}
unit_tests:
  - name: large_orders_are_selected
    model: large_orders
    given:
      - input: ref('stg_orders')
        rows: [{id: 1, amount: 5}, {id: 2, amount: 50}]
    expect:
      rows: [{id: 2}]
