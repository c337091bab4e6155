package io.weir.engine.facts;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Listen;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import io.weir.model.Target;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests which targets a configuration change removes. A configuration is written as a list of proxies, separated by
 * semicolons. For example, "web 1 2 / 3" is the proxy "web" with the default targets 1 and 2, and a route to target 3.
 * Each number is the last octet of a target's address.
 */
class ConfiguredTargetsTest {

    @ParameterizedTest(name = "{0} → {1}: {2} removed")
    @CsvSource(
            delimiter = '|',
            value = {
                "web 1 2 / 3         | web 1 2 / 3         | ''",
                "web 1 2 / 3         | web 1 2             | 'web 3'",
                "web 1 2 / 1         | web 1 2             | ''",
                "web 1 2 / 3         | web 1 / 3 / 2       | ''",
                "web 1 2 / 3         | web 4 / 3           | 'web 1, web 2'",
                "web 1; api 1        | api 1               | 'web 1'",
                "web 1; api 2        | web 1; api 3 / 1    | 'api 2'",
                "web 1; api 2        | web 2; api 1        | 'web 1, api 2'",
                "web 1 / 2 / 3 / 4   | web 1 / 2 / 4       | 'web 3'",
                "web 1 / 2 / 3 / 2   | web 1 / 3 / 2       | ''",
            })
    void comparing_two_configurations_finds_the_removed_targets_of_each_proxy(
            String before, String after, String expectedRemoved) {
        Desired oldConfig = desired(before, new Desired(List.of(), Settings.DEFAULT));
        Desired newConfig = desired(after, oldConfig);
        Set<ProxyTarget> removed = new HashSet<>(ConfiguredTargets.of(oldConfig, Observed.EMPTY));
        removed.removeAll(ConfiguredTargets.of(newConfig, Observed.EMPTY));
        assertThat(ConfiguredTargets.missing(
                        ConfiguredTargets.of(oldConfig, Observed.EMPTY), newConfig, Observed.EMPTY))
                .isEqualTo(removed);
        assertThat(ConfiguredTargets.removed(oldConfig, newConfig, Observed.EMPTY))
                .isEqualTo(removed)
                .extracting(target -> target.proxy() + " " + octet(target.endpoint()))
                .containsExactlyInAnyOrder(expectedRemoved.isEmpty() ? new String[0] : expectedRemoved.split(", "));
    }

    private static long octet(Endpoint endpoint) {
        return endpoint.address().low() & 255;
    }

    /**
     * Parses a configuration. Unchanged proxies and routes keep their Java objects from {@code before}, as they do
     * after a real API call.
     */
    private static Desired desired(String text, Desired before) {
        return new Desired(
                Arrays.stream(text.strip().split("; "))
                        .map(proxy -> reuseIfUnchanged(proxy(proxy.strip(), before), before))
                        .toList(),
                Settings.DEFAULT);
    }

    private static Proxy reuseIfUnchanged(Proxy proxy, Desired before) {
        return before.proxies().stream().filter(proxy::equals).findFirst().orElse(proxy);
    }

    private static Proxy proxy(String text, Desired before) {
        String name = text.substring(0, text.indexOf(' '));
        String[] groups = text.substring(name.length()).split("/");
        List<SourceRoute> oldRoutes = before.proxies().stream()
                .filter(proxy -> proxy.name().equals(name))
                .flatMap(proxy -> proxy.sourceRoutes().stream())
                .toList();
        List<SourceRoute> routes = IntStream.range(1, groups.length)
                .mapToObj(i -> new SourceRoute(
                        new Source.Prefix(Cidr.parse("10.9." + groups[i].strip() + ".0/24")), group(groups[i]), false))
                .map(route ->
                        oldRoutes.stream().filter(route::equals).findFirst().orElse(route))
                .toList();
        Listen listen = new Listen(List.of("eth0"), 80, Optional.empty(), Set.of(Protocol.TCP));
        return new Proxy(name, listen, group(groups[0]), routes, List.of(), false, Optional.empty());
    }

    private static Group group(String text) {
        return new Group(Arrays.stream(text.strip().split(" "))
                .map(octet -> Target.of(Endpoint.of("10.0.0." + octet, 80)))
                .toList());
    }
}
