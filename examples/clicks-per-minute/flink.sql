SET 'table.local-time-zone' = 'UTC';

CREATE TABLE clicks (
    user_id BIGINT, ts BIGINT,
    clicked AS TO_TIMESTAMP_LTZ(ts, 3),
    WATERMARK FOR clicked AS clicked - INTERVAL '5' SECOND
) WITH (
    'connector' = 'kafka', 'properties.bootstrap.servers' = '127.0.0.1:9092',
    'topic' = 'clicks', 'format' = 'json', 'scan.startup.mode' = 'earliest-offset'
);

CREATE TABLE clicks_per_minute (user_id BIGINT, window_start TIMESTAMP(3), clicks BIGINT) WITH (
    'connector' = 'kafka', 'properties.bootstrap.servers' = '127.0.0.1:9092',
    'topic' = 'clicks_per_minute_flink', 'format' = 'json'
);

INSERT INTO clicks_per_minute
    SELECT user_id, window_start, count(*)
    FROM TUMBLE(TABLE clicks, DESCRIPTOR(clicked), INTERVAL '1' MINUTE)
    GROUP BY user_id, window_start, window_end;
