package dlog;

import java.util.*;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * A sequence that is read once, in constant memory: as a blocking iterator, a stream or a {@link Flow.Publisher}.
 * It closes itself at its end and after an exception; otherwise close it. Use it from one thread at a time. Any thread
 * may close it, and a waiting or later read then throws {@link DLogException.Usage}.
 */
public final class Cursor<T> implements Iterator<T>, Iterable<T>, AutoCloseable {
    private final Supplier<T> source;
    private final Runnable release;
    private final AtomicBoolean closed = new AtomicBoolean(), subscribed = new AtomicBoolean();
    private boolean ended;
    private T pending;

    /** The source returns null at the end. release must interrupt a waiting source. */
    Cursor(Supplier<T> source, Runnable release) {
        this.source = source;
        this.release = release;
    }

    <R> Cursor<R> map(Function<T, R> convert) {
        return new Cursor<>(() -> hasNext() ? convert.apply(next()) : null, this::close);
    }

    /** Waits for the next element or the end. */
    @Override
    public boolean hasNext() {
        if (ended) return false;
        try {
            Errors.check(!closed.get(), "the cursor is closed");
            if (pending == null) pending = source.get();
        } catch (RuntimeException error) {
            Errors.check(!closed.get(), "the cursor is closed");
            close();
            throw error;
        }
        ended = pending == null;
        if (ended) close();
        return !ended;
    }

    @Override
    public T next() {
        if (!hasNext()) throw new NoSuchElementException();
        T next = pending;
        pending = null;
        return next;
    }

    @Override
    public Iterator<T> iterator() { return this; }

    /** Returns the remaining elements in order. Closing the stream closes the cursor. */
    public Stream<T> stream() {
        return StreamSupport.stream(Spliterators.spliteratorUnknownSize(this, Spliterator.ORDERED), false)
                .onClose(this::close);
    }

    /** Reads all remaining elements into memory. */
    public List<T> toList() { return stream().toList(); }

    /**
     * Publishes the remaining elements to one subscriber, from a daemon thread of its own, and at most one element
     * ahead of the demand. Cancelling the subscription closes the cursor.
     */
    public Flow.Publisher<T> publisher() {
        return subscriber -> {
            var pump = new Pump(Objects.requireNonNull(subscriber));
            if (subscribed.getAndSet(true)) {
                reject(subscriber, new DLogException.Usage("the cursor already has a subscriber"));
            } else {
                daemon(pump::run);
            }
        };
    }

    /**
     * Returns a publisher for any number of subscribers, each of which gets the {@link #publisher} of a new cursor. The
     * cursor is opened in the background before onSubscribe, and an exception of {@code open} goes to onError.
     */
    public static <T> Flow.Publisher<T> publisherOf(Supplier<Cursor<T>> open) {
        return subscriber -> {
            Objects.requireNonNull(subscriber);
            daemon(() -> {
                try {
                    open.get().publisher().subscribe(subscriber);
                } catch (RuntimeException error) {
                    reject(subscriber, error);
                }
            });
        };
    }

    private static <T> void reject(Flow.Subscriber<T> subscriber, RuntimeException error) {
        new Cursor<T>(() -> { throw error; }, () -> {}).publisher().subscribe(subscriber);
    }

    private static void daemon(Runnable task) {
        var thread = new Thread(task, "dlog-publisher");
        thread.setDaemon(true);
        thread.start();
    }

    @Override
    public void close() {
        if (!closed.getAndSet(true)) release.run();
    }

    private final class Pump implements Flow.Subscription {
        private final Flow.Subscriber<? super T> subscriber;
        private long demand;
        private volatile boolean cancelled;
        private volatile Throwable violation;

        Pump(Flow.Subscriber<? super T> subscriber) { this.subscriber = subscriber; }

        @Override
        public synchronized void request(long count) {
            if (count > 0) {
                demand = demand + count < 0 ? Long.MAX_VALUE : demand + count;
                notifyAll();
            } else if (!cancelled) {
                violation = new IllegalArgumentException("the demand must be positive (Reactive Streams §3.9)");
                cancel();
            }
        }

        @Override
        public synchronized void cancel() {
            if (!cancelled) daemon(Cursor.this::close); // Closing can wait for a node, but cancel must not (§3.5).
            cancelled = true;
            notifyAll();
        }

        private synchronized boolean awaitDemand() throws InterruptedException {
            while (demand == 0 && !cancelled && !closed.get()) wait(1000);
            demand--;
            return !cancelled;
        }

        void run() {
            Throwable failure = null;
            try {
                subscriber.onSubscribe(this);
                while (hasNext() && awaitDemand()) subscriber.onNext(next());
            } catch (RuntimeException | InterruptedException error) { // The source can run the caller's code.
                failure = error;
            } finally {
                close();
            }
            if (violation != null) subscriber.onError(violation);
            else if (!cancelled && failure != null) subscriber.onError(failure);
            else if (!cancelled) subscriber.onComplete();
        }
    }
}
