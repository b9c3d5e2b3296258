{{ config(materialized='materialized_view') }}
select count(*) as customers from {{ ref('revenue') }}
