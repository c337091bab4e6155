package io.weir.model;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/** Delivers events to any number of subscribers. A slow subscriber never blocks the sender. */
public final class Feed<E> {

    private record Listener<E>(Subscription<?> subscription, Consumer<E> offer) {}

    private final List<Listener<E>> listeners = new CopyOnWriteArrayList<>();

    /** Subscribes to all events, with a queue of {@code capacity} events (at least 1). */
    public Subscription<E> subscribe(int capacity) {
        Subscription<E> subscription = new Subscription<>(capacity, this::remove);
        listeners.add(new Listener<>(subscription, subscription::offer));
        return subscription;
    }

    public <K extends E> Subscription<K> subscribe(int capacity, Class<K> kind) {
        Subscription<K> subscription = new Subscription<>(capacity, this::remove);
        listeners.add(new Listener<>(subscription, event -> {
            if (kind.isInstance(event)) {
                subscription.offer(kind.cast(event));
            }
        }));
        return subscription;
    }

    private void remove(Subscription<?> subscription) {
        listeners.removeIf(listener -> listener.subscription() == subscription);
    }

    public void tell(E event) {
        listeners.forEach(listener -> listener.offer().accept(event));
    }

    public boolean hasListeners() {
        return !listeners.isEmpty();
    }
}
