package io.weir.engine.plan;

import io.weir.engine.Snapshot.Purpose;
import io.weir.engine.facts.State;
import io.weir.engine.facts.StateMaps;
import io.weir.engine.image.Image;
import io.weir.engine.image.Image.Hook;
import io.weir.model.Endpoint;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Decides which interfaces Weir attaches to.
 *
 * @param replies the interfaces on which the targets' replies arrive
 */
public record Hooks(Set<String> replies) {

    static final Hooks NONE = new Hooks(Set.of());
    static final String LOOPBACK = "lo";

    /** The pseudo interface name for targets on a loopback address. No real interface can have this name. */
    private static final String LOOPBACK_ADDRESS = "loopback address";

    /** @param paths the interface that leads to each target */
    static Hooks of(Map<Endpoint, String> paths, Ids.Targets targets) {
        Set<String> names = new HashSet<>();
        targets.ids().forEach((target, _) -> {
            String name = target.address().isLoopback() ? LOOPBACK_ADDRESS : paths.get(target);
            if (name != null) {
                names.add(name);
            }
        });
        return new Hooks(names);
    }

    Map<String, Hook> desired(State state, Image installed) {
        Settings.XdpMode mode = state.settings().xdpMode();
        Map<String, Hook> hooks = new HashMap<>();
        for (String name : purposes(state).keySet()) {
            // TC suits lo better than XDP: lo has no native XDP, and its packets have partial checksums.
            boolean needsTc = name.equals(LOOPBACK)
                    && (isOnlyForReplies(state, name)
                            || state.proxies().stream().anyMatch(proxy -> proxy.option(ProxyOption.LOCAL_CLIENTS)));
            if (state.hasLink(name)) {
                hooks.put(name, new Hook(state.linkIndex(name), needsTc ? Settings.XdpMode.TC : mode));
            } else if (installed.hooks().get(name) instanceof Hook hook && isRenamed(state, hook)) {
                hooks.put(name, hook); // the interface was only renamed, so stay attached
            }
        }
        if (state.observed().paths().isEmpty()
                && state.settings().replyInterfaces().isEmpty()) {
            keepInstalled(state, installed, hooks);
        }
        hooks.keySet().removeIf(state::isDetachedByOperator);
        return hooks;
    }

    /** Maps each interface name to the reasons why Weir should attach to it. The interface need not exist yet. */
    public Map<String, Set<Purpose>> purposes(State state) {
        Map<String, Set<Purpose>> purposes = new TreeMap<>();
        Set<String> listening = new HashSet<>();
        state.proxies().forEach(proxy -> listening.addAll(state.observed().interfaces(proxy)));
        listening.forEach(name -> add(purposes, name, Purpose.LISTEN));
        List<String> replyNames = state.settings().replyInterfaces().orElseGet(() -> replyInterfaces(state));
        replyNames.forEach(name -> add(purposes, name, Purpose.REPLY));
        StateMaps.keys(state.overrides(), attached -> attached).forEach(name -> add(purposes, name, Purpose.OPERATOR));
        return purposes;
    }

    /**
     * Returns the interfaces on which the targets' replies arrive.
     *
     * <p>Limitation: the result ignores open connections. For example, turning {@code :cross-family} off can detach
     * Weir from lo. Open cross-family connections to targets on this host then hang, because their replies use lo.
     */
    private List<String> replyInterfaces(State state) {
        Set<String> names = new HashSet<>(replies);
        boolean sharesFlows = state.settings().control().cluster().sharesFlows();
        // Targets on this host reply through lo. Weir must see those replies only if it has to undo source NAT. A flow
        // to a local target uses source NAT in two cases:
        // - the flow is translated between IPv4 and IPv6
        // - the flow was taken over from a peer
        if (names.contains(LOOPBACK)
                && state.proxies().stream().noneMatch(sharesFlows ? Proxy::translatesSource : Proxy::crossesFamilies)) {
            names.remove(LOOPBACK);
        }
        // Treat targets such as 127.0.0.1 separately, because peers cannot reach them. Only IPv4/IPv6 translation
        // applies source NAT to their flows.
        if (names.remove(LOOPBACK_ADDRESS) && state.proxies().stream().anyMatch(Proxy::crossesFamilies)) {
            names.add(LOOPBACK);
        }
        return List.copyOf(names);
    }

    public boolean isOnlyForReplies(State state, String name) {
        return state.settings().replyInterfaces().isEmpty()
                && Set.of(Purpose.REPLY).equals(purposes(state).get(name));
    }

    private static void add(Map<String, Set<Purpose>> purposes, String name, Purpose purpose) {
        purposes.computeIfAbsent(name, key -> EnumSet.noneOf(Purpose.class)).add(purpose);
    }

    private static boolean isRenamed(State state, Hook hook) {
        return state.links().orElseThrow().values().stream().anyMatch(link -> link.index() == hook.interfaceIndex());
    }

    /** After a restart, keeps Weir attached to its previous interfaces until the routes to the targets are known. */
    private static void keepInstalled(State state, Image installed, Map<String, Hook> hooks) {
        installed.hooks().forEach((name, hook) -> {
            if (exists(state, name, hook) && !installed.parameters().retiring().containsKey(hook.interfaceIndex())) {
                hooks.putIfAbsent(name, hook);
            }
        });
    }

    static boolean exists(State state, String name, Hook hook) {
        return state.linkIndex(name) == hook.interfaceIndex();
    }
}
