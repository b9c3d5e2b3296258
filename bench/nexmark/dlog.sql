-- Nexmark in DLog. The answer of query qN is the topic qN. Times are milliseconds.
CREATE TABLE person (
    id BIGINT, name VARCHAR, email VARCHAR, credit_card VARCHAR, city VARCHAR, state VARCHAR, date_time BIGINT,
    extra VARCHAR
) WITH (partitions = 4);
CREATE TABLE auction (
    id BIGINT, item_name VARCHAR, description VARCHAR, initial_bid BIGINT, reserve BIGINT, date_time BIGINT,
    expires BIGINT, seller BIGINT, category BIGINT, extra VARCHAR
) WITH (partitions = 4);
CREATE TABLE bid (auction BIGINT, bidder BIGINT, price BIGINT, date_time BIGINT, extra VARCHAR) WITH (partitions = 4);

-- q0: every bid
CREATE CONTINUOUS QUERY copy_bids INTO q0 AS SELECT auction, bidder, price, date_time, extra FROM bid;

-- q1: every bid, in another currency
CREATE CONTINUOUS QUERY convert_bids INTO q1 AS
    SELECT auction, bidder, 0.908 * price AS price, date_time, extra FROM bid;

-- q2: the bids of some auctions
CREATE CONTINUOUS QUERY select_bids INTO q2 AS SELECT auction, price FROM bid WHERE auction % 123 = 0;

-- q3: the sellers of one category in three states
CREATE CONTINUOUS QUERY local_sellers INTO q3 AS
    SELECT p.name, p.city, p.state, a.id FROM auction a JOIN person p ON a.seller = p.id
    WHERE a.category = 10 AND p.state IN ('OR', 'ID', 'CA');

-- q4: the average winning price of each category
CREATE MATERIALIZED VIEW q4_winning AS
    SELECT a.id, a.category, max(b.price) AS price
    FROM auction a JOIN bid b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
    GROUP BY a.id, a.category;
CREATE MATERIALIZED VIEW q4 AS SELECT category, avg(price) AS price FROM q4_winning GROUP BY category;

-- q5: the auctions with the most bids in 10 seconds, every 2 seconds
CREATE MATERIALIZED VIEW q5_counts AS
    SELECT auction, epoch_ms(window_start) AS starts, count(*) AS bids
    FROM bid GROUP BY auction, HOP(date_time, INTERVAL '2' SECOND, INTERVAL '10' SECOND);
CREATE MATERIALIZED VIEW q5_most AS SELECT starts, max(bids) AS bids FROM q5_counts GROUP BY starts;
CREATE MATERIALIZED VIEW q5 AS
    SELECT c.starts, c.auction, max(c.bids) AS bids
    FROM q5_counts c JOIN q5_most m ON c.starts = m.starts AND c.bids = m.bids
    GROUP BY c.starts, c.auction;

-- q6: the average winning price of each seller's last 10 auctions
CREATE MATERIALIZED VIEW q6_winning AS
    SELECT a.id, a.seller, a.expires, max(b.price) AS price
    FROM auction a JOIN bid b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
    GROUP BY a.id, a.seller, a.expires;
CREATE MATERIALIZED VIEW q6 AS
    SELECT seller, list_avg(max_by(price, (expires, id), 10)) AS price FROM q6_winning GROUP BY seller;

-- q7: the highest bids of each 10 seconds
CREATE MATERIALIZED VIEW q7_highest AS
    SELECT epoch_ms(window_start) AS starts, epoch_ms(window_end) AS ends, max(price) AS price
    FROM bid GROUP BY TUMBLE(date_time, INTERVAL '10' SECOND);
CREATE MATERIALIZED VIEW q7 AS
    SELECT b.auction, b.bidder, b.price, b.date_time, b.extra
    FROM bid b JOIN q7_highest h ON b.price = h.price AND b.date_time >= h.starts AND b.date_time < h.ends
    GROUP BY b.auction, b.bidder, b.price, b.date_time, b.extra;

-- q8: the people who joined and opened an auction in the same 10 seconds
CREATE MATERIALIZED VIEW q8_people AS
    SELECT id, name, epoch_ms(window_start) AS starts FROM person GROUP BY id, name, TUMBLE(date_time, INTERVAL '10' SECOND);
CREATE MATERIALIZED VIEW q8_sellers AS
    SELECT seller, epoch_ms(window_start) AS starts FROM auction GROUP BY seller, TUMBLE(date_time, INTERVAL '10' SECOND);
CREATE MATERIALIZED VIEW q8 AS
    SELECT p.id, p.name, p.starts FROM q8_people p JOIN q8_sellers s ON p.id = s.seller AND p.starts = s.starts
    GROUP BY p.id, p.name, p.starts;
