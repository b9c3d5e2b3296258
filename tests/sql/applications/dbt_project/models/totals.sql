{{ config(materialized='ephemeral') }}
select customer_id, count(*) as orders, sum(amount)::numeric(12, 2) as total
from {{ ref('stg_orders') }} group by 1
