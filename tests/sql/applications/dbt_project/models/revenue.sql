{{ config(materialized='table', indexes=[{'columns': ['customer_id'], 'unique': true}]) }}
select t.*, c.name, c.country from {{ ref('totals') }} t join {{ ref('stg_customers') }} c on c.id = t.customer_id
