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
final class Tenants {

    static final String NAME = "shop.example.com";
    static final int EXACT_GROUP = 2;
    static final int WILD_GROUP = 3;

    private Tenants() {}

    static Setup added(Setup setup) {
        return setup.sending(Setup.GROUP, OTHER_TARGET)
                .sending(EXACT_GROUP, TARGET)
                .sending(WILD_GROUP, THIRD_TARGET)
                .withNames(
                        route(NAME, EXACT_GROUP),
                        route("*.example.com", WILD_GROUP),
                        new Setup.SniRoute(Setup.OTHER_PROXY, "example.org", EXACT_GROUP, false));
    }

    static Setup.SniRoute route(String name, int group) {
        return new Setup.SniRoute(Setup.PROXY, name, group, false);
    }

    /** The expected target for a client that has sent these bytes. */
    static Role targetOf(byte[] stream) {
        String name = ServerName.in(ProxyHeader.skipped(Arrays.copyOf(stream, Math.min(stream.length, Hellos.ROOM))))
                .orElse("")
                .toLowerCase(Locale.ROOT);
        if (name.equals(NAME) || name.equals(NAME + ".")) {
            return TARGET;
        }
        return name.length() < 255 && name.matches("[!-~&&[^.*]]+\\.example\\.com\\.?") ? THIRD_TARGET : OTHER_TARGET;
    }

    /**
     * Creates a test case whose proxy has SNI routes. The data path must count the reason codes SYN_ANSWERED and
     * HELLO_TAKEN, which occur in every SNI handshake.
     *
     * @param others further reason codes that the data path must count
     */
    static Row row(String sentence, BiConsumer<Story, Caller> told, Reason... others) {
        return Row.of(sentence, story -> {
                    story.routeByName();
                    told.accept(story, new Caller(story));
                })
                .counting(
                        SYN_ANSWERED,
                        Stream.concat(Stream.of(HELLO_TAKEN), Stream.of(others)).toArray(Reason[]::new));
    }

    /**
     * Creates two test cases with the same steps. The first is a normal {@link #row}. In the second, the target's
     * packets go through the TC egress hook.
     *
     * @param others additional reason codes that both test cases expect
     */
    static List<Row> everywhere(String sentence, BiConsumer<Story, Caller> told, Reason... others) {
        return List.of(
                row(sentence, told, others),
                row(sentence + ", also at egress", told).at(Hook.EGRESS).counting(HELLO_TAKEN, others));
    }
}
