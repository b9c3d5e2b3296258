-- Nexmark in Flink SQL. engines.py fills in the connectors' options. dlog.sql says what each query asks.
SET 'table.local-time-zone' = 'UTC';
SET 'pipeline.object-reuse' = 'true';
SET 'table.exec.mini-batch.enabled' = 'true';
SET 'table.exec.mini-batch.allow-latency' = '2 s';
SET 'table.exec.mini-batch.size' = '50000';

CREATE TABLE person (
    id BIGINT, name STRING, email STRING, credit_card STRING, city STRING, state STRING, date_time BIGINT, extra STRING,
    event_time AS TO_TIMESTAMP_LTZ(date_time, 3), WATERMARK FOR event_time AS event_time - INTERVAL '4' SECOND
) WITH ('topic' = 'person', $source);
CREATE TABLE auction (
    id BIGINT, item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT, date_time BIGINT,
    expires BIGINT, seller BIGINT, category BIGINT, extra STRING,
    event_time AS TO_TIMESTAMP_LTZ(date_time, 3), WATERMARK FOR event_time AS event_time - INTERVAL '4' SECOND
) WITH ('topic' = 'auction', $source);
CREATE TABLE bid (
    auction BIGINT, bidder BIGINT, price BIGINT, date_time BIGINT, extra STRING,
    event_time AS TO_TIMESTAMP_LTZ(date_time, 3), WATERMARK FOR event_time AS event_time - INTERVAL '4' SECOND
) WITH ('topic' = 'bid', $source);

-- q0
CREATE TABLE answer (auction BIGINT, bidder BIGINT, price BIGINT, date_time BIGINT, extra STRING) WITH ($append);
INSERT INTO answer SELECT auction, bidder, price, date_time, extra FROM bid;

-- q1
CREATE TABLE answer (auction BIGINT, bidder BIGINT, price DECIMAL(23, 3), date_time BIGINT, extra STRING)
    WITH ($append);
INSERT INTO answer SELECT auction, bidder, 0.908 * price, date_time, extra FROM bid;

-- q2
CREATE TABLE answer (auction BIGINT, price BIGINT) WITH ($append);
INSERT INTO answer SELECT auction, price FROM bid WHERE MOD(auction, 123) = 0;

-- q3
CREATE TABLE answer (name STRING, city STRING, state STRING, id BIGINT) WITH ($append);
INSERT INTO answer
    SELECT p.name, p.city, p.state, a.id FROM auction a JOIN person p ON a.seller = p.id
    WHERE a.category = 10 AND p.state IN ('OR', 'ID', 'CA');

-- q4
CREATE TABLE answer (category BIGINT, price DOUBLE, PRIMARY KEY (category) NOT ENFORCED) WITH ($upsert);
INSERT INTO answer
    SELECT category, avg(CAST(price AS DOUBLE)) FROM (
        SELECT a.category, max(b.price) AS price
        FROM auction a JOIN bid b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
        GROUP BY a.id, a.category
    ) GROUP BY category;

-- q5
CREATE TABLE answer (starts TIMESTAMP(3), auction BIGINT, bids BIGINT) WITH ($append);
CREATE VIEW counts AS
    SELECT auction, window_start, window_end, count(*) AS bids
    FROM HOP(TABLE bid, DESCRIPTOR(event_time), INTERVAL '2' SECOND, INTERVAL '10' SECOND)
    GROUP BY auction, window_start, window_end;
INSERT INTO answer
    SELECT c.window_start, c.auction, c.bids FROM counts c JOIN (
        SELECT window_start, window_end, max(bids) AS bids FROM counts GROUP BY window_start, window_end
    ) m ON c.window_start = m.window_start AND c.window_end = m.window_end AND c.bids = m.bids;

-- q6: Flink cannot run the usual form, a bounded OVER window on rows that are updated. A top 10 has the same answer.
CREATE TABLE answer (seller BIGINT, price DOUBLE, PRIMARY KEY (seller) NOT ENFORCED) WITH ($upsert);
CREATE VIEW winning AS
    SELECT a.id, a.seller, a.expires, max(b.price) AS price
    FROM auction a JOIN bid b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
    GROUP BY a.id, a.seller, a.expires;
INSERT INTO answer
    SELECT seller, avg(CAST(price AS DOUBLE)) FROM (
        SELECT *, row_number() OVER (PARTITION BY seller ORDER BY expires DESC, id DESC) AS place FROM winning
    ) WHERE place <= 10 GROUP BY seller;

-- q7
CREATE TABLE answer (auction BIGINT, bidder BIGINT, price BIGINT, date_time BIGINT, extra STRING) WITH ($append);
INSERT INTO answer
    SELECT b.auction, b.bidder, b.price, b.date_time, b.extra FROM bid b JOIN (
        SELECT max(price) AS price, window_time AS last_time
        FROM TUMBLE(TABLE bid, DESCRIPTOR(event_time), INTERVAL '10' SECOND)
        GROUP BY window_start, window_end, window_time
    ) h ON b.price = h.price AND b.event_time BETWEEN h.last_time - INTERVAL '9.999' SECOND AND h.last_time;

-- q8
CREATE TABLE answer (id BIGINT, name STRING, starts TIMESTAMP(3)) WITH ($append);
INSERT INTO answer
    SELECT p.id, p.name, p.window_start FROM (
        SELECT id, name, window_start, window_end
        FROM TUMBLE(TABLE person, DESCRIPTOR(event_time), INTERVAL '10' SECOND)
        GROUP BY id, name, window_start, window_end
    ) p JOIN (
        SELECT seller, window_start, window_end
        FROM TUMBLE(TABLE auction, DESCRIPTOR(event_time), INTERVAL '10' SECOND)
        GROUP BY seller, window_start, window_end
    ) s ON p.id = s.seller AND p.window_start = s.window_start AND p.window_end = s.window_end;
