// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Finds conflicts in a proxy's options. An option can conflict with another option, with the global settings or with
 * another proxy. The same rules apply to configuration files, the Java API and the admin API.
 */
public final class PoolRules {
    private final Settings settings;
    private final Map<Integer, Proxy> groups = new HashMap<>();
    private final Set<List<Optional<Prefixes>>> seenLists = new HashSet<>();
    private int prefixCount;

    /** A violated rule. {@code key} names the offending proxy option, such as "mode". */
    public record Violation(String key, String text) {}

    public PoolRules(Settings settings) {
        this.settings = settings;
    }

    public static boolean dependsOnOthers(Proxy proxy) {
        return proxy.option(ProxyOption.STORED_PERSISTENCE).isPresent()
                || proxy.option(ProxyOption.ALLOW).isPresent()
                || proxy.option(ProxyOption.DENY).isPresent();
    }

    /** Checks one proxy against the settings and against the proxies that were checked before. */
    public List<Violation> violations(Proxy proxy) {
        List<Violation> errors = new ArrayList<>();
        DirectReturn.obstacles(proxy).forEach(text -> errors.add(new Violation("mode", text)));
        proxy.option(ProxyOption.STORED_PERSISTENCE)
                .flatMap(stored -> persistence(proxy, stored))
                .ifPresent(text -> errors.add(new Violation("session-persistence", text)));
        proxy.option(ProxyOption.NOTIFY)
                .flatMap(this::unknownCommand)
                .ifPresent(text -> errors.add(new Violation("notify", text)));
        unknownCheckCommand(proxy).ifPresent(text -> errors.add(new Violation("health-check", text)));
        tooManyPrefixes(proxy).ifPresent(errors::add);
        return errors;
    }

    /** Returns an error message if the {@code :address-hook} names an unknown command, or is combined with BGP. */
    public Optional<String> addressHookError() {
        if (settings.addressHook().isPresent() && settings.bgp().enabled()) {
            return Optional.of("with :bgp every node gets traffic for the VIPs, but the hook routes them to one node:"
                    + " remove :address-hook or :bgp");
        }
        return settings.addressHook().flatMap(this::unknownCommand);
    }

    private Optional<String> persistence(Proxy proxy, StoredPersistence stored) {
        if (!proxy.sniRoutes().isEmpty()) {
            return Optional.of(
                    "stored persistence keeps one server per client, but SNI routes need one per name: write :session-persistence true in the routes");
        }
        Proxy first = groups.computeIfAbsent(stored.groupNumber(proxy.name()), _ -> proxy);
        return first.option(ProxyOption.STORED_PERSISTENCE)
                .filter(other -> other.prefixV4() != stored.prefixV4() || other.prefixV6() != stored.prefixV6())
                .map(
                        _ -> "proxy '" + first.name()
                                + "' in the same :group has different prefix lengths: write the same :prefix-v4 and :prefix-v6");
    }

    private Optional<String> unknownCheckCommand(Proxy proxy) {
        Optional<String> proxyError = unknownCommand(proxy.healthDefaults(settings));
        if (proxyError.isPresent()
                || !proxy.hasTarget(target -> target.healthCheck().isPresent())) {
            return proxyError;
        }
        return proxy.targets()
                .flatMap(target -> target.healthCheck().flatMap(this::unknownCommand).stream())
                .findFirst();
    }

    private Optional<String> unknownCommand(HealthCheck check) {
        return check.type() == HealthCheck.Type.COMMAND
                ? unknownCommand(check.options().command().orElse(""))
                : Optional.empty();
    }

    private Optional<String> unknownCommand(String command) {
        return settings.commands().containsKey(command)
                ? Optional.empty()
                : Optional.of("there is no command \"" + command
                        + "\": name its program under :commands in the settings of the node's file");
    }

    /** Enforces {@link Prefixes#MAX}. If several proxies have the same allow and deny lists, the lists count once. */
    private Optional<Violation> tooManyPrefixes(Proxy proxy) {
        List<Optional<Prefixes>> pair = List.of(proxy.option(ProxyOption.ALLOW), proxy.option(ProxyOption.DENY));
        if ((pair.getFirst().isEmpty() && pair.getLast().isEmpty()) || !seenLists.add(pair)) {
            return Optional.empty();
        }
        int added = Prefixes.size(pair.getFirst()) + Prefixes.size(pair.getLast());
        prefixCount += added;
        if (added == 0 || prefixCount <= Prefixes.MAX) {
            return Optional.empty();
        }
        String text = "all proxies together can have at most " + Prefixes.MAX + " prefixes, not " + prefixCount;
        return Optional.of(new Violation(pair.getLast().isPresent() ? "deny" : "allow", text));
    }
}
