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
 * Keeps Weir attached to an interface after its last listener is removed, so that existing connections can finish.
 * Flows record no interface, so Weir waits until the proxies that listened there have no flows from before the removal.
 *
 * @param listeners the proxies that have listened on each interface
 * @param since when each interface lost its last listener
 * @param inherited the interfaces attached by the previous Weir process
 * @param startedAt when this process started
 */
public record Retirements(
        Map<Integer, Set<Integer>> listeners, Map<Integer, Long> since, Set<Integer> inherited, long startedAt) {

    /**
     * A safety margin for deciding whether a flow started before a listener was removed. Start times are accurate only
     * to the second, and the removal itself takes time.
     */
    private static final long MARGIN_MS = 2_000;

    /** After a restart, restores the list of interfaces that have lost their listeners and are draining. */
    static Retirements recovered(Image image, long now) {
        Map<Integer, Set<Integer>> retiring = image.parameters().retiring();
        Map<Integer, Long> since = new HashMap<>();
        // The BPF maps do not store when each drain began, so use the current time. At worst, Weir detaches late.
        retiring.keySet().forEach(index -> since.put(index, now));
        Set<Integer> inherited = new HashSet<>();
        image.hooks().values().forEach(hook -> inherited.add(hook.interfaceIndex()));
        inherited.removeAll(retiring.keySet());
        return new Retirements(retiring, since, inherited, now);
    }

    /**
     * Works out which interfaces without listeners must stay attached for their remaining connections.
     *
     * @param proxies maps each proxy's name to its id
     * @param desired the interfaces that Weir must be attached to now
     */
    Retirements next(
            State state, Map<String, Integer> proxies, Map<String, Hook> desired, Installed installed, long now) {
        Set<Integer> existing = new HashSet<>(proxies.values());
        Map<Integer, Set<Integer>> nextListeners = listening(state, proxies);
        Map<Integer, Long> nextSince = new HashMap<>();
        installed.image().hooks().forEach((name, hook) -> {
            int index = hook.interfaceIndex();
            boolean isUnneeded = !desired.containsKey(name);
            boolean mayHaveListened = listeners.containsKey(index) || (isUnneeded && inherited.contains(index));
            if (!mayHaveListened || !Hooks.exists(state, name, hook)) {
                return;
            }
            Set<Integer> former = nextListeners.computeIfAbsent(index, _ -> new HashSet<>());
            for (Integer proxy : listeners.getOrDefault(index, existing)) {
                if (!former.contains(proxy) && existing.contains(proxy)) {
                    former.add(proxy);
                }
            }
            if (!isUnneeded || state.isDetachedByOperator(name)) {
                return;
            }
            long retiredAt = since.getOrDefault(index, now);
            if (since.containsKey(index) && !installed.checksRetiring()) {
                nextSince.put(index, retiredAt);
                return;
            }
            Map<Integer, Duration> oldest = installed.oldestFlows().get();
            if (inherited.contains(index)) {
                withFlowsOlderThan(now - startedAt, oldest)
                        .filter(existing::contains)
                        .forEach(former::add);
            }
            if (withFlowsOlderThan(now - retiredAt, oldest)
                    .anyMatch(proxy -> former.contains(proxy) || !existing.contains(proxy))) {
                nextSince.put(index, retiredAt);
            }
        });
        return new Retirements(nextListeners, nextSince, inherited, startedAt);
    }

    /** Maps each interface index to the ids of the proxies that listen on that interface. */
    static Map<Integer, Set<Integer>> listening(State state, Map<String, Integer> proxies) {
        Map<Integer, Set<Integer>> listening = new HashMap<>();
        for (Proxy proxy : state.proxies()) {
            Integer id = proxies.getOrDefault(proxy.name(), 0);
            for (String name : state.observed().interfaces(proxy)) {
                int index = state.linkIndex(name);
                listening.computeIfAbsent(index, _ -> new HashSet<>()).add(id);
            }
        }
        listening.remove(0); // index 0 stands for interfaces that do not exist
        return listening;
    }

    private static Stream<Integer> withFlowsOlderThan(long ageMs, Map<Integer, Duration> oldest) {
        return oldest.entrySet().stream()
                .filter(flow -> flow.getValue().toMillis() + MARGIN_MS >= ageMs)
                .map(Map.Entry::getKey);
    }

    /** Returns the hooks for interfaces that have lost their listeners but still have connections. */
    Map<String, Hook> hooks(State state, Image installed) {
        XdpMode configured = state.settings().xdpMode();
        boolean canBeRefused = configured != XdpMode.AUTO && configured != XdpMode.TC;
        Map<String, Hook> hooks = new HashMap<>();
        installed.hooks().forEach((name, hook) -> {
            if (since.containsKey(hook.interfaceIndex())) {
                // Keep the current XDP mode if switching to the configured mode could fail.
                XdpMode mode = canBeRefused ? hook.mode() : configured;
                // The loopback interface does not support native XDP, so it uses TC mode.
                hooks.put(name, new Hook(hook.interfaceIndex(), name.equals(Hooks.LOOPBACK) ? XdpMode.TC : mode));
            }
        });
        return hooks;
    }

    public Map<Integer, Set<Integer>> retiring() {
        Map<Integer, Set<Integer>> retiring = new HashMap<>(listeners);
        retiring.keySet().retainAll(since.keySet());
        return retiring;
    }
}
