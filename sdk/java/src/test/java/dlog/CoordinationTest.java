package dlog;

import static org.junit.jupiter.api.Assertions.*;

import dlog.DLogException.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.junit.jupiter.api.Test;

class CoordinationTest extends Support {
    @Test
    void countersIdsAndLocks(DLogClient client) {
        assertEquals(1, client.counter("Tickets").next());
        assertArrayEquals(new long[] {2, 3}, client.counter("Tickets").take(2));
        assertEquals("22003", assertThrows(Rejected.class, () -> client.snowflakeIds(0)).code());
        long[] ids = client.snowflakeIds(5000);
        assertArrayEquals(ids, Arrays.stream(ids).sorted().distinct().toArray());
        assertEquals(ids[0] >> 12 & 1023, ids[4999] >> 12 & 1023);
        assertTrue(client.snowflakeIds(1)[0] > ids[4999]);
        long time = client.timestamps(2, 0)[1];
        assertTrue(client.timestamps(1, time)[0] > time);

        Leases leases = client.leases("dlog_leases");
        assertEquals(Optional.empty(), leases.describe("job"));
        var expiring = leases.acquire("job", Duration.ofMillis(100));
        try (var lock = leases.lock("job", PATIENCE, "host", PATIENCE)) {
            assertTrue(lock.isHeld() && lock.token() > expiring.token());
            assertEquals("host", leases.describe("job").orElseThrow().value());
            assertThrows(Fenced.class, () -> leases.renew(expiring));
            assertThrows(Conflict.class, () -> leases.acquire("job", PATIENCE));
        }
        assertEquals(Optional.empty(), leases.describe("job"));
    }

    @Test
    void vlsnsRestoreTheOrder(DLogClient client) {
        client.admin().createTopic("spread", 3, Map.of());
        try (var producer = client.producer()) {
            var writer = new Vlsn.Writer(producer, "spread", "w", 0);
            for (String value : List.of("a", "b", "c", "d", "e")) writer.send(null, value);
            new Vlsn.Writer(producer, "spread", "w", 6).send(null, "g");
        }
        var records = client.consume("spread", Start.BEGINNING).stream()
                .sorted(Comparator.comparing(record -> -record.partition())).toList();
        assertEquals("c b e a d g", join(records));
        var reader = new Vlsn.Reader();
        var ordered = new ArrayList<ConsumerRecord<byte[], byte[]>>();
        for (int pass = 0; pass < 2; pass++) records.forEach(record -> ordered.addAll(reader.add(record)));
        assertEquals("a b c d e", join(ordered));
        assertEquals("g", join(reader.skipGaps()));
    }
}
