package io.weir.engine.plan;

import io.weir.engine.Snapshot.Purpose;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.State;
import io.weir.engine.image.Image;
import io.weir.engine.image.Image.Hook;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import java.util.Collection;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Decides to which interfaces the data path should be attached, and why. */
public final class Hooks {

    static final String LOOPBACK = "lo";

    private Hooks() {}

    static Map<String, Hook> wanted(State state, ReplyPaths replies, Image installed) {
        Desired desired = state.desired().orElseThrow();
        Settings.XdpMode mode = desired.settings().xdpMode();
        Map<String, Hook> hooks = new HashMap<>();
        for (String name : purposes(state, replies).keySet()) {
            // The loopback interface has no native XDP, and its replies have partial checksums.
            boolean needsTc = name.equals(LOOPBACK)
                    && (isOnlyFound(state, replies, name)
                            || desired.proxies().stream().anyMatch(proxy -> proxy.option(ProxyOption.LOCAL_CLIENTS)));
            link(state, name)
                    .map(link -> new Hook(link.index(), needsTc ? Settings.XdpMode.TC : mode))
                    .or(() -> renamed(state, installed, name))
                    .ifPresent(hook -> hooks.put(name, hook));
        }
        if (!arePathsKnown(state)) {
            keepInstalled(state, installed, hooks);
        }
        state.overrides().forEach((name, attached) -> {
            if (!attached) {
                hooks.remove(name);
            }
        });
        return hooks;
    }

    /** All wanted interfaces with their purposes, including interfaces that do not exist. */
    static Map<String, Set<Purpose>> purposes(State state, ReplyPaths replies) {
        Map<String, Set<Purpose>> purposes = new TreeMap<>();
        Desired desired = state.desired().orElseThrow();
        Set<String> listening = new HashSet<>();
        desired.proxies().forEach(proxy -> listening.addAll(state.observed().interfaces(proxy)));
        listening.forEach(name -> add(purposes, name, Purpose.LISTEN));
        desired.settings()
                .replyInterfaces()
                .<Collection<String>>map(names -> names)
                .orElseGet(() -> replyInterfaces(desired, replies))
                .forEach(name -> add(purposes, name, Purpose.REPLY));
        state.overrides().forEach((name, attached) -> {
            if (attached) {
                add(purposes, name, Purpose.OPERATOR);
            }
        });
        return purposes;
    }

    /**
     * The interfaces on which replies arrive. Loopback is needed only in a cluster, for a flow taken over from a peer
     * together with its source address. Other replies of local targets are translated where they leave the host.
     */
    private static Collection<String> replyInterfaces(Desired desired, ReplyPaths replies) {
        Set<String> names = new HashSet<>(replies.targets().keySet());
        if (!desired.settings().control().cluster().sharesFlows()
                || desired.proxies().stream().noneMatch(Proxy::translatesSource)) {
            names.remove(LOOPBACK);
        }
        return names;
    }

    /** The indices of the interfaces on which proxies listen. */
    static Set<Integer> listening(State state) {
        return state.desired().orElseThrow().proxies().stream()
                .flatMap(proxy -> state.observed().interfaces(proxy).stream())
                .flatMap(name -> link(state, name).stream())
                .map(Event.Link::index)
                .collect(Collectors.toSet());
    }

    /** Whether the interface is wanted only because the routing table shows that replies arrive there. */
    public static boolean isOnlyFound(State state, ReplyPaths replies, String name) {
        return state.desired().orElseThrow().settings().replyInterfaces().isEmpty()
                && Set.of(Purpose.REPLY).equals(purposes(state, replies).get(name));
    }

    private static void add(Map<String, Set<Purpose>> purposes, String name, Purpose purpose) {
        purposes.computeIfAbsent(name, key -> EnumSet.noneOf(Purpose.class)).add(purpose);
    }

    /** The installed hook of an interface that was renamed. It stays attached until the configuration changes. */
    private static Optional<Hook> renamed(State state, Image installed, String name) {
        return Optional.ofNullable(installed.hooks().get(name))
                .filter(hook -> state.links().stream()
                        .flatMap(links -> links.values().stream())
                        .anyMatch(link -> link.index() == hook.interfaceIndex()));
    }

    private static boolean arePathsKnown(State state) {
        return state.paths().isPresent()
                || state.desired().orElseThrow().settings().replyInterfaces().isPresent();
    }

    /** Keeps an earlier process's hooks on reply interfaces while the routing table is still unknown. */
    private static void keepInstalled(State state, Image installed, Map<String, Hook> hooks) {
        installed.hooks().forEach((name, hook) -> {
            if (exists(state, name, hook) && !installed.parameters().retiring().containsKey(hook.interfaceIndex())) {
                hooks.putIfAbsent(name, hook);
            }
        });
    }

    /** Whether the interface of an installed hook still exists under this name. */
    static boolean exists(State state, String name, Hook hook) {
        return link(state, name)
                .filter(link -> link.index() == hook.interfaceIndex())
                .isPresent();
    }

    static Optional<Event.Link> link(State state, String name) {
        return state.links().map(links -> links.get(name));
    }
}
