package io.weir.packet;

import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.stats.Reason.HELLO_TAKEN;
import static io.weir.stats.Reason.SYN_ANSWERED;

import io.weir.stats.Reason;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.BiConsumer;
import java.util.stream.Stream;

/**
 * The SNI routes of the packet tests. {@link #NAME} is routed to TARGET, other names in its domain to THIRD_TARGET, and
 * everything else to OTHER_TARGET.
 */
final class SniFixture {

    static final String NAME = "shop.example.com";
    static final int EXACT_GROUP = 2;
    static final int WILDCARD_GROUP = 3;

    private SniFixture() {}

    static Setup addRoutes(Setup setup) {
        return setup.withTargets(Setup.GROUP, OTHER_TARGET)
                .withTargets(EXACT_GROUP, TARGET)
                .withTargets(WILDCARD_GROUP, THIRD_TARGET)
                .withSniRoutes(
                        route(NAME, EXACT_GROUP),
                        route("*.example.com", WILDCARD_GROUP),
                        new Setup.SniRoute(Setup.OTHER_PROXY, "example.org", EXACT_GROUP, false));
    }

    static Setup.SniRoute route(String name, int group) {
        return new Setup.SniRoute(Setup.PROXY, name, group, false);
    }

    /** The expected target for a client that has sent these bytes. */
    static Role targetOf(byte[] stream) {
        String name = ServerName.parse(
                        ProxyHeader.strip(Arrays.copyOf(stream, Math.min(stream.length, SniTables.BUFFER_BYTES))))
                .orElse("")
                .toLowerCase(Locale.ROOT);
        if (name.equals(NAME) || name.equals(NAME + ".")) {
            return TARGET;
        }
        return name.length() < 255 && name.matches("[!-~&&[^.*]]+\\.example\\.com\\.?") ? THIRD_TARGET : OTHER_TARGET;
    }

    /**
     * Creates a test case with SNI routing enabled.
     *
     * @param extraReasons additional counters that are expected to increase
     */
    static Row row(String description, BiConsumer<PacketScript, SniConnection> steps, Reason... extraReasons) {
        return Row.of(description, script -> {
                    script.enableSni();
                    steps.accept(script, new SniConnection(script));
                })
                .counting(
                        SYN_ANSWERED,
                        Stream.concat(Stream.of(HELLO_TAKEN), Stream.of(extraReasons))
                                .toArray(Reason[]::new));
    }

    /**
     * Creates two test cases with the same steps. The first is a normal {@link #row}. In the second, the target's
     * packets go through the TC egress hook.
     *
     * @param extraReasons additional reason codes that both test cases expect
     */
    static List<Row> atAllHooks(
            String description, BiConsumer<PacketScript, SniConnection> steps, Reason... extraReasons) {
        return List.of(
                row(description, steps, extraReasons),
                row(description + ", also at egress", steps).at(Hook.EGRESS).counting(HELLO_TAKEN, extraReasons));
    }
}
