// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import io.weir.admin.ConfigCodec;
import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.config.ConfigParts;
import io.weir.engine.RefusedException;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.Target;
import io.weir.model.TargetSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.stream.Stream;

/** HTTP routes that change one target of a proxy's default group. Each change creates a configuration revision. */
record OneTargetRoutes(ManagedNode node) {

    private static final String PATH = "proxies/{name}/targets/{target}";

    List<Route> routes() {
        return Stream.of(
                        weighted(Route.post(PATH, "Add a target, as a revision"))
                                .by(request -> change(request, this::added)),
                        weighted(Route.put(PATH, "Change a target's weight, as a revision"))
                                .by(request -> change(request, this::reweighted)),
                        Route.delete(PATH, "Remove a target, as a revision")
                                .by(request -> change(request, this::removed)))
                .map(route -> route.with("target", "the target as written in the file, or its :name")
                        .answers(Shape.of(RevisionRoutes.RevisionResultView.class)))
                .toList();
    }

    private static Route weighted(Route route) {
        return route.query(
                "weight",
                "0 to " + Target.MAX_WEIGHT + "; a new target defaults to the weight of the others",
                int.class);
    }

    private RouteResponse change(Request request, BiFunction<Request, Proxy, List<Target>> targets) {
        String name = request.path("name");
        return RevisionRoutes.answer(RevisionRoutes.of(node).change(before -> {
            Proxy proxy = before.proxies().stream()
                    .filter(one -> one.name().equals(name))
                    .findFirst()
                    .orElseThrow(() -> RefusedException.unknownProxy(name));
            List<Target> next = targets.apply(request, proxy);
            if (next.isEmpty() || next.size() > Group.MAX_TARGETS) {
                throw HttpError.invalid(
                        "",
                        "a proxy has 1 to " + Group.MAX_TARGETS + " targets, and '" + name + "' would have "
                                + next.size());
            }
            Proxy changed = proxy.withDefaultGroup(proxy.defaultGroup().withTargets(next));
            return new Desired(
                    before.proxies().stream()
                            .map(one -> one.name().equals(name) ? changed : one)
                            .toList(),
                    before.settings());
        }));
    }

    private List<Target> added(Request request, Proxy proxy) {
        List<Target> others = proxy.defaultGroup().targets();
        Target target = parsed(request.path("target"), proxy);
        node.requireKnownFiles(Stream.of(target));
        if (others.stream().anyMatch(other -> other.destination().equals(target.destination()))) {
            throw new HttpError(
                    409,
                    "duplicate-name",
                    "proxy '" + proxy.name() + "' has " + target.destination().text() + " already");
        }
        int weight = weight(request)
                .or(() -> Optional.of(others.getFirst().weight())
                        .filter(first -> others.stream().allMatch(other -> other.weight() == first)))
                .orElseThrow(() -> HttpError.invalid(
                        "",
                        "the targets of '" + proxy.name() + "' have different weights: give the new target a weight"));
        return Stream.concat(others.stream(), Stream.of(new Target(target.destination(), weight, target.healthCheck())))
                .toList();
    }

    private List<Target> reweighted(Request request, Proxy proxy) {
        Target named = named(request, proxy);
        Target next = new Target(
                named.destination(),
                weight(request).orElseThrow(() -> HttpError.invalid("?weight", "is missing")),
                named.healthCheck());
        return proxy.defaultGroup().targets().stream()
                .map(target -> target.equals(named) ? next : target)
                .toList();
    }

    private List<Target> removed(Request request, Proxy proxy) {
        Target named = named(request, proxy);
        return proxy.defaultGroup().targets().stream()
                .filter(target -> !target.equals(named))
                .toList();
    }

    private static Optional<Integer> weight(Request request) {
        return request.wholeQuery("weight", 0, Target.MAX_WEIGHT);
    }

    private Target named(Request request, Proxy proxy) {
        String text = request.path("target");
        String canonical = canonical(text, proxy);
        Group group = proxy.defaultGroup();
        return group.targets().stream()
                .filter(target -> target.destination().text().equalsIgnoreCase(canonical)
                        || group.options(target).name().equals(Optional.of(text)))
                .findFirst()
                .orElseThrow(() -> discovered(canonical, proxy)
                        .orElseGet(() -> new HttpError(
                                404,
                                "unknown-target",
                                "the :default-target of '" + proxy.name() + "' has no " + text
                                        + ": write it as 'weir history current' does")));
    }

    /**
     * Returns an error if the target was discovered from a file or SRV records, because the API cannot change such a
     * target. The error is not a 404, because {@code --if-needed} would treat a 404 as success.
     */
    private Optional<HttpError> discovered(String target, Proxy proxy) {
        return node.operations().proxies().find(proxy.name()).stream()
                .flatMap(status -> status.targets().stream())
                .filter(status -> status.endpoint().map(Endpoint::toString).equals(Optional.of(target)))
                .flatMap(status -> TargetSource.of(status.target().destination()).stream())
                .findFirst()
                .map(source -> HttpError.invalid(
                        "",
                        target + " comes from " + source.text() + ": change it there, or run 'weir drain " + target
                                + "' to stop its new connections"));
    }

    private Target parsed(String text, Proxy proxy) {
        Object tree = TargetSource.parse(text)
                .<Object>map(source -> Map.of(source.kind().key(), source.location()))
                .orElse(text);
        return ConfigCodec.checked(() -> ConfigParts.group(tree, node.settings(), proxy))
                .targets()
                .getFirst();
    }

    /**
     * Normalizes a target's address, so that a lookup finds the target however its address is written. For example,
     * "10.0.0.1:any" and "10.0.0.1" name the same target.
     */
    private String canonical(String text, Proxy proxy) {
        try {
            return parsed(text.replaceFirst(":any$", ""), proxy).destination().text();
        } catch (HttpError name) {
            return text;
        }
    }
}
