package io.weir.config.lint;

import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Lines;
import io.weir.config.schema.Keyword;
import io.weir.model.AdminApi;
import io.weir.model.Contradiction;
import io.weir.model.Contradiction.GroupPlace;
import io.weir.model.Contradiction.Listener;
import io.weir.model.Contradiction.Listener.Place;
import io.weir.model.ControlPlane.Metrics;
import io.weir.model.IpAddress.Family;
import io.weir.model.PoolRules;
import io.weir.model.Proxy;
import io.weir.model.Rules;
import io.weir.model.Settings;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;

/** Finds parts of a configuration that are valid alone but contradict each other, and reports their lines. */
public record Contradictions(List<Integer> indices, Lines lines, ConfigFindings findings) {

    /** Adds all contradictions to {@code findings}. {@code proxies} has the valid proxies, keyed by list index. */
    public static void find(
            SortedMap<Integer, Proxy> proxies, Settings settings, Lines lines, ConfigFindings findings) {
        Contradictions contradictions = new Contradictions(List.copyOf(proxies.keySet()), lines, findings);
        Rules.check(List.copyOf(proxies.values()), settings, proxy -> Optional.empty(), contradictions::report);
        PoolRules rules = new PoolRules(settings);
        proxies.forEach((index, proxy) -> rules.violations(proxy)
                .forEach(violation -> findings.add("proxies[" + index + "]." + violation.key(), violation.text())));
        rules.addressHookError().ifPresent(error -> findings.add("settings.address-hook", error));
        contradictions.refuseSharedPort(
                settings.control().metrics(), settings.control().adminApi());
    }

    /** Reports that {@code key} has the same value at two configuration paths, {@code first} and {@code path}. */
    private void duplicate(String key, String path, String first, String message) {
        String earlier = first + "." + key;
        int line = lines.of(earlier);
        findings.add(path + "." + key, message + ", first by " + earlier + (line > 0 ? " on line " + line : ""));
    }

    private String path(int proxy) {
        return "proxies[" + indices.get(proxy) + "]";
    }

    private void report(Contradiction contradiction) {
        String path = path(contradiction.proxy());
        switch (contradiction) {
            case Contradiction.NameTaken taken ->
                duplicate("name", path, path(taken.first()), "the name " + taken.name() + " is taken");
            case Contradiction.ListenerTaken taken ->
                duplicate("listen", path, path(taken.first()), text(taken.listener()) + " is listened on twice");
            case Contradiction.RouteUnreachable route ->
                findings.add(
                        sourceRoute(path, route.route()) + ".source",
                        name(route.clients()) + " clients never reach the VIP, which is " + name(route.vip()));
            case Contradiction.SourceTaken taken -> {
                String message = "the source " + taken.source().text() + " is routed twice";
                duplicate("source", sourceRoute(path, taken.route()), sourceRoute(path, taken.first()), message);
            }
            case Contradiction.SniNameTaken taken -> {
                String message = "the name " + taken.hostname() + " is routed twice";
                duplicate("sni-hostname", sniRoute(path, taken.route()), sniRoute(path, taken.first()), message);
            }
            case Contradiction.FamilyUnserved unserved -> reportUnserved(path, unserved.group(), unserved.clients());
            case Contradiction.LinkLocal target -> findings.add(path, target.text());
            case Contradiction.Loopback target -> findings.add(path, target.text());
            case Contradiction.NoPort target -> findings.add(path, target.text());
            case Contradiction.WrongSum _, Contradiction.TargetTwice _ -> {
                // Nothing to report: any sum of weights is allowed, and GroupKind already reports duplicate targets.
            }
        }
    }

    private void reportUnserved(String path, GroupPlace group, Family clients) {
        String location = switch (group) {
            case GroupPlace.Default _ -> path + ".default-target";
            case GroupPlace.OfSourceRoute(int route) -> sourceRoute(path, route);
            case GroupPlace.OfSniRoute(int route) -> sniRoute(path, route);
        };
        String owner = group instanceof GroupPlace.OfSourceRoute ? "its clients'" : "the VIP's";
        findings.add(
                location,
                "none of its targets is " + name(clients) + ", " + owner
                        + " family; add one, or write :mode :full-nat and :cross-family true");
    }

    private static String sourceRoute(String proxy, int index) {
        return proxy + ".source-routes[" + index + "]";
    }

    private static String sniRoute(String proxy, int index) {
        return proxy + ".sni-routes[" + index + "]";
    }

    private static String text(Listener listener) {
        String location = switch (listener.place()) {
            case Place.Vip(var address) -> address.toString();
            case Place.Interface(String name) -> "interface " + name;
        };
        return location + " " + listener.portsText() + " " + Keyword.nameOf(listener.protocol());
    }

    private static String name(Family family) {
        return family == Family.V4 ? "IPv4" : "IPv6";
    }

    private void refuseSharedPort(Metrics metrics, AdminApi adminApi) {
        boolean samePort = metrics.enabled() && adminApi.enabled() && metrics.port() == adminApi.port();
        boolean sameAddress = metrics.bind().equals(adminApi.bind())
                || metrics.bind().isUnspecified()
                || adminApi.bind().isUnspecified();
        if (samePort && sameAddress) {
            findings.add("settings.admin-api.port", adminApi.port() + " is also the metrics port; use different ports");
        }
    }
}
