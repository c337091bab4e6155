package io.weir.engine.image;

import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.WhenNoTarget;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The options of a proxy as the data path gets them, in {@code struct service}. The engine compares and writes this record as a
 * whole. It has only what the data path holds, so that what is read back from a map equals what was written.
 */
public record ServiceOptions(Set<Flag> flags) {

    /** No option is set. */
    public static final ServiceOptions NONE = new ServiceOptions(Set.of());

    /** {@code enum service_flag}. */
    public enum Flag {
        ROUTES,
        PERSISTENT,
        PICK_UP,
        SAME_PORT,
        REJECT,
        SNI
    }

    public ServiceOptions {
        flags = Set.copyOf(flags);
    }

    /** The options of a proxy's listeners for one protocol. */
    public static ServiceOptions of(Proxy proxy, Protocol protocol) {
        return new ServiceOptions(Stream.of(Flag.values())
                .filter(flag -> applies(flag, proxy, protocol))
                .collect(Collectors.toSet()));
    }

    public boolean has(Flag flag) {
        return flags.contains(flag);
    }

    private static boolean applies(Flag flag, Proxy proxy, Protocol protocol) {
        return switch (flag) {
            case ROUTES -> !proxy.sourceRoutes().isEmpty();
            case PERSISTENT -> proxy.sessionPersistence();
            case PICK_UP -> proxy.listen().address().isPresent();
            case SAME_PORT -> proxy.hasTargetsWithoutPort();
            case REJECT -> proxy.whenNoTarget() == WhenNoTarget.REJECT;
            case SNI -> protocol == Protocol.TCP && !proxy.sniRoutes().isEmpty();
        };
    }
}
