// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.plan;

import io.weir.engine.facts.State;
import io.weir.engine.image.Image;
import io.weir.engine.image.Image.Hook;
import io.weir.model.Proxy;
import io.weir.model.Settings.XdpMode;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Tracks <em>retiring</em> interfaces. An interface that has lost its last listener takes no new connections, but stays
 * attached until its connections have ended. Flow records do not name their interface, so it waits for every flow that
 * may use it: those that began before it retired, of proxies that listened there or were removed.
 *
 * @param listeners the existing proxies that listen or have listened on each attached interface, by interface index
 * @param since when each retiring interface began to retire, by interface index
 * @param inherited the interfaces that an earlier process attached. Any proxy with a flow from that time may have
 *     listened there
 * @param startedAt when this process made its first plan
 */
public record Retirements(
        Map<Integer, Set<Integer>> listeners, Map<Integer, Long> since, Set<Integer> inherited, long startedAt) {

    /**
     * A margin for a flow's age, because ages are whole seconds and flows can still begin until the plan is installed.
     */
    private static final long MARGIN_MS = 2_000;

    /** Recovers retiring interfaces from the maps. These store no time, so each waits for all flows older than now. */
    static Retirements recovered(Image image, long now) {
        Map<Integer, Set<Integer>> retiring = image.parameters().retiring();
        Map<Integer, Long> since = new HashMap<>();
        retiring.keySet().forEach(index -> since.put(index, now));
        Set<Integer> inherited = new HashSet<>();
        image.hooks().values().forEach(hook -> inherited.add(hook.interfaceIndex()));
        inherited.removeAll(retiring.keySet());
        return new Retirements(retiring, since, inherited, now);
    }

    /**
     * @param proxies the numbers of all proxies, by name
     * @param wanted the hooks that are needed for listeners or replies, or that an operator has requested
     */
    Retirements next(
            State state, Map<String, Integer> proxies, Map<String, Hook> wanted, Installed installed, long now) {
        Set<Integer> existing = new HashSet<>(proxies.values());
        Map<Integer, Set<Integer>> nextListeners = listening(state, proxies);
        Map<Integer, Long> nextSince = new HashMap<>();
        installed.image().hooks().forEach((name, hook) -> {
            int index = hook.interfaceIndex();
            boolean isUnwanted = !wanted.containsKey(name);
            boolean mayHaveListened = listeners.containsKey(index) || (isUnwanted && inherited.contains(index));
            if (!mayHaveListened || !Hooks.exists(state, name, hook)) {
                return;
            }
            Set<Integer> former = nextListeners.computeIfAbsent(index, _ -> new HashSet<>());
            listeners.getOrDefault(index, existing).stream()
                    .filter(existing::contains)
                    .forEach(former::add);
            boolean isDetachedByOperator =
                    Boolean.FALSE.equals(state.overrides().get(name));
            if (!isUnwanted || isDetachedByOperator) {
                return;
            }
            long retired = since.getOrDefault(index, now);
            if (since.containsKey(index) && !installed.checksRetiring()) {
                nextSince.put(index, retired);
                return;
            }
            Map<Integer, Duration> oldest = installed.oldestFlows().get();
            if (inherited.contains(index)) {
                withFlowsOlderThan(now - startedAt, oldest)
                        .filter(existing::contains)
                        .forEach(former::add);
            }
            if (withFlowsOlderThan(now - retired, oldest)
                    .anyMatch(proxy -> former.contains(proxy) || !existing.contains(proxy))) {
                nextSince.put(index, retired);
            }
        });
        return new Retirements(nextListeners, nextSince, inherited, startedAt);
    }

    private static Map<Integer, Set<Integer>> listening(State state, Map<String, Integer> proxies) {
        Map<Integer, Set<Integer>> listening = new HashMap<>();
        for (Proxy proxy : state.desired().orElseThrow().proxies()) {
            for (String name : state.observed().interfaces(proxy)) {
                Hooks.link(state, name)
                        .ifPresent(link -> listening
                                .computeIfAbsent(link.index(), _ -> new HashSet<>())
                                .add(proxies.getOrDefault(proxy.name(), 0)));
            }
        }
        return listening;
    }

    /** The numbers of the proxies that have a flow of at least this age. */
    private static Stream<Integer> withFlowsOlderThan(long ageMs, Map<Integer, Duration> oldest) {
        return oldest.entrySet().stream()
                .filter(flow -> flow.getValue().toMillis() + MARGIN_MS >= ageMs)
                .map(Map.Entry::getKey);
    }

    /** The hooks of the retiring interfaces, by name. */
    Map<String, Hook> hooks(State state) {
        Map<String, Hook> hooks = new HashMap<>();
        state.links().orElse(Map.of()).forEach((name, link) -> {
            if (since.containsKey(link.index())) {
                // The loopback interface has no native XDP.
                XdpMode mode = name.equals(Hooks.LOOPBACK)
                        ? XdpMode.TC
                        : state.desired().orElseThrow().settings().xdpMode();
                hooks.put(name, new Hook(link.index(), mode));
            }
        });
        return hooks;
    }

    /** See {@link Image.Parameters#retiring}. */
    public Map<Integer, Set<Integer>> retiring() {
        Map<Integer, Set<Integer>> retiring = new HashMap<>(listeners);
        retiring.keySet().retainAll(since.keySet());
        return retiring;
    }
}
