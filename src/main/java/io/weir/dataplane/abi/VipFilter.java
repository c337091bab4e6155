package io.weir.dataplane.abi;

import io.weir.model.IpAddress;
import java.util.Arrays;
import java.util.Collection;
import java.util.Optional;

/** A Bloom filter of the VIPs, used to skip other traffic quickly. It is inverted: a set bit means "not a VIP". */
public final class VipFilter {

    private static final int BITS = 128;

    private final int[] words;

    /** Creates a filter from its raw bitmap. */
    public VipFilter(int... words) {
        this.words = words.clone();
    }

    /** Creates a filter for the listeners' VIPs. An empty Optional stands for a wildcard listener. */
    public static VipFilter of(Collection<Optional<IpAddress>> listeners) {
        VipFilter filter = new VipFilter(new int[BITS / Integer.SIZE]);
        Arrays.fill(filter.words, -1);
        listeners.forEach(filter::add);
        return filter;
    }

    /**
     * Makes the filter match a listener's VIP, or every address if the listener has no VIP. The bitmap is inverted: an
     * address matches if its bit is 0.
     */
    public void add(Optional<IpAddress> listener) {
        if (listener.isEmpty()) {
            Arrays.fill(words, 0);
        } else {
            int bit = hash(listener.get());
            words[bit / Integer.SIZE] &= ~(1 << bit % Integer.SIZE);
        }
    }

    public int word(int index) {
        return words[index];
    }

    public boolean matchesAll() {
        return Arrays.stream(words).allMatch(word -> word == 0);
    }

    private static int hash(IpAddress address) {
        int hash = 0;
        for (byte octet : address.bytes()) {
            hash ^= octet;
        }
        return hash & (BITS - 1);
    }
}
