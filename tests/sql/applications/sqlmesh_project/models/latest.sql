MODEL (name shop.latest, kind INCREMENTAL_BY_UNIQUE_KEY (unique_key item_id));

SELECT item_id, MAX(day) AS day FROM shop.daily WHERE day BETWEEN @start_date AND @end_date GROUP BY item_id
