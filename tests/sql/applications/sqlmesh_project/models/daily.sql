/* The sales of each day. */
MODEL (name shop.daily, kind INCREMENTAL_BY_TIME_RANGE (time_column day), grain (id, day));

SELECT id, item_id, amount /* In euros. */, day FROM shop.sales WHERE day BETWEEN @start_date AND @end_date
