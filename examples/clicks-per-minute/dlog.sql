CREATE TABLE clicks (user_id BIGINT, page VARCHAR, ts BIGINT) WITH (partitions = 4);

CREATE MATERIALIZED VIEW clicks_per_minute AS
    SELECT user_id, window_start, count(*) AS clicks
    FROM clicks GROUP BY user_id, TUMBLE(ts, INTERVAL '1' MINUTE);
