package dlog;

import java.util.*;
import java.util.concurrent.ThreadLocalRandom;

/** The layout of a topic with partitioning=range, which the node has validated. See docs/formats/hash-ranges.md. */
final class Ranges {
    private static final int HASH_SPACE = 1 << 30;

    private record Range(int first, int last, boolean open, long barrier) {}

    private final List<Range> all = new ArrayList<>();
    /** By the last hash of their ranges. */
    private final TreeMap<Integer, Integer> writable = new TreeMap<>();
    private final List<Integer> choices;
    /** The partitions from here on are the children of a split or merge in progress. */
    final int opened;

    Ranges(String text) {
        var unsealed = new HashMap<Integer, Long>();
        for (String each : text.split(",")) {
            boolean open = each.length() == 17, sealed = !open && !each.endsWith("sealing");
            if (!sealed) unsealed.put(all.size(), 0L);
            all.add(new Range(Integer.parseInt(each, 0, 8, 16), Integer.parseInt(each, 9, 17, 16), open,
                    sealed ? Long.parseLong(each.substring(18)) : Long.MAX_VALUE));
        }
        BitSet pending = held(unsealed);
        opened = pending.isEmpty() ? all.size() : pending.nextSetBit(0);
        for (int number : unsealed.keySet()) {
            if (!pending.get(number)) writable.put(all.get(number).last, number);
        }
        choices = List.copyOf(writable.values());
    }

    int size() { return all.size(); }

    int route(byte[] key) {
        if (key == null) return choices.get(ThreadLocalRandom.current().nextInt(choices.size()));
        return writable.ceilingEntry(Encoding.partition(key, HASH_SPACE)).getValue();
    }

    /** Returns the partitions with an ancestor whose position is below its barrier. */
    BitSet held(Map<Integer, Long> positions) {
        var held = new BitSet();
        var unread = new ArrayList<Range>();
        for (int number = 0; number < all.size(); number++) {
            Range each = all.get(number);
            held.set(number, unread.stream().anyMatch(other -> each.first <= other.last && other.first <= each.last));
            if (!each.open && positions.getOrDefault(number, Long.MAX_VALUE) < each.barrier) unread.add(each);
        }
        return held;
    }

    /** Divides the partitions that have opened into groups, each of which precedes the next. */
    List<Map<Integer, Long>> generations(Map<Integer, Long> starts) {
        var generations = new ArrayList<Map<Integer, Long>>();
        var rest = new HashMap<Integer, Long>();
        starts.keySet().stream().filter(number -> number < opened).forEach(number -> rest.put(number, -1L));
        while (!rest.isEmpty()) {
            BitSet held = held(rest);
            var ready = new HashMap<>(starts);
            ready.keySet().removeIf(number -> !rest.containsKey(number) || held.get(number));
            rest.keySet().removeAll(ready.keySet());
            generations.add(ready);
        }
        return generations;
    }

    /** Tells a consumer without a group when to start each partition of one topic. */
    static final class Follower {
        Ranges ranges;
        final Map<Integer, Long> positions;
        private final boolean whole;
        private final BitSet started = new BitSet();

        /** If it reads the whole topic, it also reads the partitions that open later, from their first record. */
        Follower(Ranges ranges, Map<Integer, Long> starts, boolean whole) {
            this.ranges = ranges;
            this.whole = whole;
            positions = new HashMap<>(starts);
            positions.keySet().removeIf(number -> whole && number >= ranges.opened);
        }

        /** Returns the partitions to start now, with their offsets. */
        Map<Integer, Long> takeReady() {
            for (int number = 0; whole && number < ranges.size(); number++) positions.putIfAbsent(number, 0L);
            BitSet held = ranges.held(positions);
            var ready = new HashMap<>(positions);
            ready.keySet().removeIf(number -> number >= ranges.size() || held.get(number) || started.get(number));
            ready.keySet().forEach(started::set);
            return ready;
        }
    }
}
