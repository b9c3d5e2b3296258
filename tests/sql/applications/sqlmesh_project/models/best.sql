MODEL (name shop.best, kind VIEW);

SELECT item_id, total FROM shop.totals WHERE total >= 20
