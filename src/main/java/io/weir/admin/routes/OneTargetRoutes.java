// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.routes.RevisionRoutes.RevisionResultView;
import io.weir.config.ConfigException;
import io.weir.config.ConfigParts;
import io.weir.engine.RefusedException;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.Target;
import io.weir.model.TargetSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** The admin API for editing a single target. Every edit is saved as a new configuration revision. */
record OneTargetRoutes(ManagedNode node) {

    private static final String PATH = "proxies/{name}/targets/{target}";

    private interface Edit {
        void apply(Request request, Proxy proxy, List<Target> targets);
    }

    List<Route> routes() {
        return List.of(
                editing(withWeight(Route.post(PATH, "Add a target, as a revision")), this::add),
                editing(withWeight(Route.put(PATH, "Change a target's weight, as a revision")), this::setWeight),
                editing(Route.delete(PATH, "Remove a target, as a revision"), this::remove));
    }

    private Route editing(Route route, Edit edit) {
        return route.pathParameter("target", "the target as written in the file, or its :name")
                .returns(RevisionResultView.class, request -> change(request, edit));
    }

    private static Route withWeight(Route route) {
        String description = "0 to " + Target.MAX_WEIGHT + "; a new target defaults to the weight of the others";
        return route.query("weight", description, int.class);
    }

    private RevisionResultView change(Request request, Edit edit) {
        String name = request.path("name");
        return RevisionRoutes.toView(request, RevisionRoutes.of(node).change(before -> {
            Proxy proxy = before.proxies().stream()
                    .filter(other -> other.name().equals(name))
                    .findFirst()
                    .orElseThrow(() -> RefusedException.unknownProxy(name));
            List<Target> next = new ArrayList<>(proxy.defaultGroup().targets());
            edit.apply(request, proxy, next);
            if (next.isEmpty() || next.size() > Group.MAX_TARGETS) {
                String limit = "a proxy has 1 to " + Group.MAX_TARGETS + " targets";
                throw HttpError.invalid("", limit + ", and '" + name + "' would have " + next.size());
            }
            Proxy changed = proxy.withDefaultGroup(proxy.defaultGroup().withTargets(List.copyOf(next)));
            List<Proxy> proxies = new ArrayList<>(before.proxies());
            proxies.replaceAll(other -> other.name().equals(name) ? changed : other);
            return new Desired(proxies, before.settings());
        }));
    }

    private void add(Request request, Proxy proxy, List<Target> targets) {
        Target target = parse(request.path("target"), proxy);
        node.requireKnownFiles(Stream.of(target));
        if (targets.stream().anyMatch(other -> other.destination().equals(target.destination()))) {
            String text = target.destination().text();
            throw new HttpError(409, "duplicate-name", "proxy '" + proxy.name() + "' has " + text + " already");
        }
        int common = targets.getFirst().weight();
        if (weight(request).isEmpty() && targets.stream().anyMatch(other -> other.weight() != common)) {
            throw HttpError.invalid(
                    "", "the targets of '" + proxy.name() + "' have different weights: give the new target a weight");
        }
        targets.add(new Target(target.destination(), weight(request).orElse(common), target.healthCheck()));
    }

    private void setWeight(Request request, Proxy proxy, List<Target> targets) {
        Target target = find(request, proxy);
        int weight = weight(request).orElseThrow(() -> HttpError.invalid("?weight", "is missing"));
        Collections.replaceAll(targets, target, new Target(target.destination(), weight, target.healthCheck()));
    }

    private void remove(Request request, Proxy proxy, List<Target> targets) {
        targets.removeIf(find(request, proxy)::equals);
    }

    private static Optional<Integer> weight(Request request) {
        return request.intQuery("weight", 0, Target.MAX_WEIGHT);
    }

    private Target find(Request request, Proxy proxy) {
        String text = request.path("target");
        String canonical = canonical(text, proxy);
        Group group = proxy.defaultGroup();
        for (Target target : group.targets()) {
            if (target.destination().text().equalsIgnoreCase(canonical)
                    || group.options(target).name().equals(Optional.of(text))) {
                return target;
            }
        }
        String message = "the :default-target of '" + proxy.name() + "' has no " + text
                + ": write it as 'weir history current' does";
        throw errorIfDiscovered(canonical, proxy).orElseGet(() -> HttpError.notFound("unknown-target", message));
    }

    /**
     * Returns an error if the target comes from service discovery, which makes it read-only. The error is not a 404,
     * which would wrongly tell the CLI that the target is already gone.
     */
    private Optional<HttpError> errorIfDiscovered(String target, Proxy proxy) {
        String advice = "change it there, or run 'weir drain " + target + "' to stop its new connections";
        return node.operations().proxies().find(proxy.name()).stream()
                .flatMap(status -> status.targets().stream())
                .filter(status -> status.endpoint().map(Endpoint::toString).equals(Optional.of(target)))
                .flatMap(status -> TargetSource.of(status.target().destination()).stream())
                .findFirst()
                .map(source -> HttpError.invalid("", target + " comes from " + source.text() + ": " + advice));
    }

    private Target parse(String text, Proxy proxy) {
        Object tree = TargetSource.parse(text)
                .<Object>map(source -> Map.of(source.kind().key(), source.location()))
                .orElse(text);
        return ConfigParts.group(tree, node.settings(), proxy).targets().getFirst();
    }

    /** "10.0.0.1:any" and "10.0.0.1" name the same target. */
    private String canonical(String text, Proxy proxy) {
        try {
            return parse(text.replaceFirst(":any$", ""), proxy).destination().text();
        } catch (ConfigException notAnAddress) {
            return text;
        }
    }
}
