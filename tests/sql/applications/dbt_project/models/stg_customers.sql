{{ config(schema='staging') }}
select c.id, c.name, k.country from {{ source('raw', 'customers') }} c left join {{ ref('countries') }} k using (code)
