MODEL (name shop.history, kind SCD_TYPE_2_BY_COLUMN (unique_key item_id, columns [total]));

SELECT item_id, total FROM shop.totals
