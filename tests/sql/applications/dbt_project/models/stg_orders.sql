{{ config(schema='staging') }}
select * from {{ source('raw', 'orders') }}
