package io.weir.engine.facts;

import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.model.Alignment;
import io.weir.model.Contradiction;
import io.weir.model.Contradiction.Listener;
import io.weir.model.Contradiction.Listener.Place;
import io.weir.model.Desired;
import io.weir.model.Heap;
import io.weir.model.HeapNeed.AddressRoom;
import io.weir.model.PoolRules;
import io.weir.model.Prefixes;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Rules;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Rejects a configuration that is inconsistent or that this node cannot run. Only the first problem is reported. */
final class ConfigValidation {

    private static final List<ProxyOption<Optional<Prefixes>>> LISTS = List.of(ProxyOption.ALLOW, ProxyOption.DENY);

    private ConfigValidation() {}

    /** Validates a configuration. Per-proxy checks are skipped for unchanged proxies. */
    static Desired validate(Desired desired, State state) {
        Map<String, Proxy> byName = state.proxies().stream().collect(Collectors.toMap(Proxy::name, proxy -> proxy));
        Function<Proxy, Optional<Proxy>> previous = proxy -> Optional.ofNullable(byName.get(proxy.name()));
        Predicate<Proxy> isChanged = proxy -> byName.get(proxy.name()) != proxy;
        List<Proxy> changed = desired.proxies().stream().filter(isChanged).toList();
        changed.forEach(ConfigValidation::refuseSniWithoutTcp);
        checkPoolRules(desired, state, isChanged);
        Rules.check(desired.proxies(), desired.settings(), previous, contradiction -> {
            throw new RefusedException(reason(contradiction), message(contradiction, desired.proxies()));
        });
        changed.forEach(proxy -> refuseUnresolved(proxy, previous.apply(proxy), state.observed()));
        if (!(state.observed().names().isEmpty() && state.observed().sources().isEmpty())
                && changed.stream().anyMatch(proxy -> proxy.names().findAny().isPresent())) {
            refuseTooManyAddresses(desired, state.observed());
        }
        return desired;
    }

    /**
     * Resolves access lists that an API caller has specified by file name. Callers must not be able to read arbitrary
     * files, so only lists that a running proxy has already loaded are accepted.
     */
    static Proxy withListFiles(Proxy proxy, State state) {
        Proxy result = proxy;
        for (ProxyOption<Optional<Prefixes>> option : LISTS) {
            Prefixes given = proxy.option(option).orElse(null);
            if (given != null && !given.isRead()) {
                Prefixes loaded = state.proxies().stream()
                        .flatMap(running -> LISTS.stream().flatMap(kind -> running.option(kind).stream()))
                        .filter(list -> list.file().equals(given.file()))
                        .findFirst()
                        .orElseThrow(() -> new RefusedException(
                                Reason.INVALID_GROUP,
                                "proxy '" + proxy.name() + "': only the configuration file may name the file " + given
                                        + ": write it there and run 'weir reload', or send the prefixes"));
                result = result.with(option, Optional.empty()).with(option, Optional.of(loaded));
            }
        }
        return result;
    }

    private static void refuseTooManyAddresses(Desired desired, Observed observed) {
        AddressRoom budget = AddressRoom.of(desired, Heap.LIMIT);
        long neededBytes = 0;
        for (var name : observed.names().entrySet()) {
            neededBytes += budget.need(name.getKey(), name.getValue().size());
        }
        for (var source : observed.sources().entrySet()) {
            neededBytes +=
                    budget.need(source.getKey(), source.getValue().members().size());
        }
        if (neededBytes > budget.bytes()) {
            throw new RefusedException(Reason.NO_ROOM, budget.shortage(neededBytes));
        }
    }

    private static void refuseSniWithoutTcp(Proxy proxy) {
        if (!proxy.sniRoutes().isEmpty() && !proxy.listen().protocols().contains(Protocol.TCP)) {
            throw new RefusedException(
                    Reason.INVALID_ROUTE, "proxy '" + proxy.name() + "' does not listen on TCP, which SNI routes need");
        }
    }

    private static void checkPoolRules(Desired desired, State state, Predicate<Proxy> isChanged) {
        boolean hasSameSettings = state.desired().isPresent() && state.settings() == desired.settings();
        PoolRules rules = new PoolRules(desired.settings());
        rules.addressHookError().ifPresent(error -> {
            throw new RefusedException(Reason.UNSUPPORTED, ":address-hook: " + error);
        });
        for (Proxy proxy : desired.proxies()) {
            if (!hasSameSettings || isChanged.test(proxy) || PoolRules.dependsOnOthers(proxy)) {
                rules.violations(proxy).stream().findFirst().ifPresent(error -> {
                    throw new RefusedException(Reason.INVALID_GROUP, "proxy '" + proxy.name() + "': " + error.text());
                });
            }
        }
    }

    private static void refuseUnresolved(Proxy proxy, Optional<Proxy> before, Observed observed) {
        List<SourceRoute> routes = proxy.sourceRoutes();
        int[] positions = Alignment.of(before.map(Proxy::sourceRoutes).orElse(List.of()), routes);
        Map<String, String> unresolved = new LinkedHashMap<>();
        for (int i = 0; i < positions.length; i++) {
            Source source = routes.get(i).source();
            // Refuse a new route if its source is a host name that has not been resolved yet.
            if (positions[i] < 0
                    && source instanceof Source.Host host
                    && !observed.names().containsKey(host.name())) {
                unresolved.put(source.text(), "proxy '" + proxy.name() + "': no address is known for " + source.text());
            }
        }
        if (!unresolved.isEmpty()) {
            throw RefusedException.unresolved(unresolved);
        }
    }

    private static Reason reason(Contradiction contradiction) {
        return switch (contradiction) {
            case Contradiction.NameTaken _ -> Reason.DUPLICATE_NAME;
            case Contradiction.ListenerTaken _ -> Reason.LISTENER_CONFLICT;
            case Contradiction.RouteUnreachable _ -> Reason.INVALID_ROUTE;
            case Contradiction.SourceTaken _, Contradiction.SniNameTaken _ -> Reason.DUPLICATE_ROUTE;
            default -> Reason.INVALID_GROUP;
        };
    }

    private static String message(Contradiction contradiction, List<Proxy> proxies) {
        String name = proxies.get(contradiction.proxy()).name();
        String proxy = "proxy '" + name + "'";
        return switch (contradiction) {
            case Contradiction.NameTaken _ -> proxy + " already exists";
            case Contradiction.ListenerTaken taken ->
                "proxies '" + proxies.get(taken.first()).name() + "' and '" + name + "' both listen on "
                        + text(taken.listener());
            case Contradiction.RouteUnreachable route ->
                proxy + ": clients from " + route.source().text()
                        + " never reach the VIP, which is of the other family";
            case Contradiction.SourceTaken taken ->
                proxy + " has two routes for " + taken.source().text();
            case Contradiction.SniNameTaken taken ->
                proxy + " would have two routes for " + taken.hostname() + "; replace the first, or remove it";
            case Contradiction.WrongSum _ -> throw new IllegalStateException("weights are relative");
            case Contradiction.TargetTwice _ -> proxy + " has a target twice in one group";
            case Contradiction.FamilyUnserved unserved ->
                proxy + ": no target has the address family of its clients, " + unserved.clients();
            case Contradiction.LinkLocal target -> proxy + ": " + target.text();
            case Contradiction.NoPort target -> proxy + ": " + target.text();
            case Contradiction.Loopback target -> proxy + ": " + target.text();
        };
    }

    private static String text(Listener listener) {
        String place = switch (listener.place()) {
            case Place.Vip(var address) -> address.toString();
            case Place.Interface(String name) -> name;
        };
        return place + " " + listener.protocol() + " " + listener.portsText();
    }
}
