package io.weir.dataplane.abi;

import io.weir.model.IpAddress;
import java.util.Arrays;
import java.util.Collection;
import java.util.Optional;

/**
 * A bitmap with which the data path quickly recognizes traffic that is not for Weir. All bits start as 1. Each current
 * or former VIP is hashed to one bit, which is cleared. If a packet's destination hashes to a bit that is still 1, the
 * destination cannot be a VIP. A listener that accepts any address clears all bits.
 */
public final class VipFilter {

    private static final int BITS = 128;

    private final int[] words = new int[BITS / Integer.SIZE];

    private VipFilter() {}

    /** Creates a filter for these listener addresses. An empty Optional stands for any address. */
    public static VipFilter of(Collection<Optional<IpAddress>> listeners) {
        VipFilter filter = new VipFilter();
        Arrays.fill(filter.words, -1);
        listeners.forEach(filter::add);
        return filter;
    }

    /** Restores a filter from the 32-bit words of {@code settings.no_vips}. */
    public static VipFilter ofWords(int... words) {
        VipFilter filter = new VipFilter();
        System.arraycopy(words, 0, filter.words, 0, words.length);
        return filter;
    }

    /** Adds the address of a listener. An empty Optional stands for any address. */
    public void add(Optional<IpAddress> listener) {
        listener.ifPresentOrElse(
                address -> {
                    int bit = sum(address);
                    words[bit / Integer.SIZE] &= ~(1 << bit % Integer.SIZE);
                },
                () -> Arrays.fill(words, 0));
    }

    public int word(int index) {
        return words[index];
    }

    public int words() {
        return words.length;
    }

    public boolean isEmpty() {
        return Arrays.stream(words).allMatch(word -> word == 0);
    }

    private static int sum(IpAddress address) {
        int sum = 0;
        for (byte part : address.bytes()) {
            sum ^= part;
        }
        return sum & (BITS - 1);
    }
}
