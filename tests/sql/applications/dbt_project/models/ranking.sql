select name, rank() over (order by total desc) as place from {{ ref('revenue') }}
