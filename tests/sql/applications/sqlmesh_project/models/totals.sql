MODEL (
  name shop.totals,
  kind FULL,
  audits (not_null(columns := (item_id)), unique_values(columns := (item_id)))
);

SELECT item_id, SUM(amount)::DECIMAL(12, 2) AS total FROM shop.daily GROUP BY item_id
