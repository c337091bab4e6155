package io.weir.engine.plan;

import io.weir.engine.GroupName;
import io.weir.engine.facts.Adjustment;
import io.weir.engine.facts.Balance;
import io.weir.engine.facts.State;
import io.weir.engine.facts.TargetEndpoints;
import io.weir.engine.plan.Ids.Member;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Target;
import io.weir.model.WhenNoTarget;
import io.weir.policy.Candidate;
import io.weir.policy.Doubt;
import io.weir.policy.Exclusion;
import io.weir.policy.TableSize;
import io.weir.policy.Weights;
import io.weir.policy.Weights.Effective;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * The effective weights of a group's targets, and the Maglev tables they need.
 *
 * @param targets in the order of the configuration; one for each address of a host name
 */
record GroupPlan(List<PlannedTarget> targets, TableDemand v4, TableDemand v6) {

    /**
     * One address of a target.
     *
     * @param endpoint empty while a host name has no address
     * @param keepsDatagrams see {@link Adjustment}
     */
    record PlannedTarget(Target target, Optional<Endpoint> endpoint, Effective effective, boolean keepsDatagrams) {

        /** Only if the target has an address. */
        private Endpoint place() {
            return endpoint.orElseThrow();
        }
    }

    /**
     * @param members sorted by endpoint; one with a weight of zero only keeps its datagrams
     * @param sizes possible sizes of the table, best first
     */
    record TableDemand(List<Member> members, List<Integer> sizes) {

        /** Whether no target takes connections, so that there is no table. */
        boolean isEmpty() {
            return members.stream().allMatch(member -> member.weight() == 0);
        }
    }

    /** @param name of the group; health, drains and circuits are those of its proxy */
    static GroupPlan of(GroupName name, Group group, Proxy proxy, State state) {
        Optional<Family> vipFamily =
                proxy.listen().address().filter(_ -> proxy.hasTunnel()).map(IpAddress::family);
        Set<Endpoint> tunnelled = new HashSet<>();
        Function<Endpoint, Family> clientFamily = target -> tunnelled.contains(target)
                ? vipFamily.orElseThrow()
                : target.address().family();
        List<Candidate> candidates = new ArrayList<>();
        List<Optional<Endpoint>> endpoints = new ArrayList<>();
        List<Target> targets = new ArrayList<>();
        Balance balance = Balance.ofGroup(name, state);
        for (Target target : group.targets()) {
            List<Endpoint> places = TargetEndpoints.endpoints(target, state.observed());
            // A host name with addresses of both families is one server, which needs only one tunnel.
            if (vipFamily.isPresent()
                    && places.stream().noneMatch(place -> place.address().family() == vipFamily.get())) {
                tunnelled.addAll(places);
            }
            if (places.isEmpty()) {
                targets.add(target);
                endpoints.add(Optional.empty());
                candidates.add(Candidate.of(target.weight()).excluded(Exclusion.UNRESOLVED));
            }
            for (Endpoint endpoint : places) {
                targets.add(target);
                endpoints.add(Optional.of(endpoint));
                Candidate configured = Candidate.of(target.weight()).sharedAmong(places.size());
                candidates.add(candidate(name.proxy(), configured, endpoint, state, balance));
            }
        }
        List<Adjustment> adjustments = endpoints.stream()
                .map(endpoint -> endpoint.map(known -> adjustment(name.proxy(), known, state))
                        .orElse(Adjustment.NONE))
                .toList();
        Effective[] effective = effective(
                candidates,
                endpoints.stream().map(endpoint -> endpoint.map(clientFamily)).toList(),
                adjustments,
                proxy.whenNoTarget());
        List<PlannedTarget> planned = new ArrayList<>();
        for (int i = 0; i < effective.length; i++) {
            planned.add(new PlannedTarget(
                    targets.get(i),
                    endpoints.get(i),
                    effective[i],
                    adjustments.get(i).keepsDatagrams()));
        }
        return new GroupPlan(
                List.copyOf(planned),
                demand(planned, clientFamily, Family.V4),
                demand(planned, clientFamily, Family.V6));
    }

    /** Weights are shared among the targets for each family of clients. A target without an address yet may serve either. */
    private static Effective[] effective(
            List<Candidate> candidates,
            List<Optional<Family>> families,
            List<Adjustment> adjustments,
            WhenNoTarget whenNoTarget) {
        Effective[] effective = new Effective[candidates.size()];
        for (Family family : Family.values()) {
            int[] members = IntStream.range(0, effective.length)
                    .filter(i -> families.get(i).orElse(family) == family)
                    .toArray();
            List<Candidate> group = Doubt.readmitted(
                    Arrays.stream(members).mapToObj(candidates::get).toList(),
                    Arrays.stream(members)
                            .mapToObj(i -> adjustments.get(i).doubt())
                            .toList(),
                    whenNoTarget);
            List<Effective> shares = Weights.effective(group, whenNoTarget);
            for (int i = 0; i < members.length; i++) {
                if (effective[members[i]] == null || isLast(effective[members[i]])) {
                    effective[members[i]] = shares.get(i);
                }
            }
        }
        return effective;
    }

    private static boolean isLast(Effective effective) {
        return effective.reason() instanceof Weights.Reason.Excluded excluded && excluded.isLast();
    }

    private static Candidate candidate(
            String proxy, Candidate candidate, Endpoint endpoint, State state, Balance balance) {
        Candidate result = adjustment(proxy, endpoint, state)
                .applied(candidate)
                .leastConnections(balance.factor(endpoint, candidate.weight()));
        return isReachable(endpoint, state) ? result : result.excluded(Exclusion.NO_INTERFACE);
    }

    private static Adjustment adjustment(String proxy, Endpoint endpoint, State state) {
        return state.adjustments().isEmpty()
                ? Adjustment.NONE
                : state.adjustments().getOrDefault(new ProxyTarget(proxy, endpoint), Adjustment.NONE);
    }

    /** Whether the endpoint can be written to the maps: a link-local address needs an existing interface. */
    static boolean isReachable(Endpoint endpoint, State state) {
        return endpoint.zone()
                .map(zone -> state.links().map(links -> links.containsKey(zone)).orElse(false))
                .orElse(true);
    }

    /** An endpoint that is in the group twice gets the sum of its weights. */
    private static TableDemand demand(
            List<PlannedTarget> targets, Function<Endpoint, Family> clientFamily, Family family) {
        List<PlannedTarget> sorted = new ArrayList<>();
        for (PlannedTarget target : targets) {
            if (target.endpoint().isPresent() && clientFamily.apply(target.place()) == family) {
                sorted.add(target);
            }
        }
        sorted.sort(Comparator.comparing(PlannedTarget::place)); // usually sorted already, which makes this one pass
        int[] configured = new int[sorted.size()];
        List<Member> members = new ArrayList<>();
        int different = 0;
        for (int i = 0; i < sorted.size(); different++) {
            Endpoint place = sorted.get(i).place();
            int effective = 0;
            boolean keepsDatagrams = false;
            for (; i < sorted.size() && sorted.get(i).place().equals(place); i++) {
                configured[different] += sorted.get(i).target().weight();
                effective += sorted.get(i).effective().parts();
                keepsDatagrams |= sorted.get(i).keepsDatagrams();
            }
            if (effective > 0 || keepsDatagrams) {
                members.add(new Member(place, effective));
            }
        }
        return new TableDemand(
                List.copyOf(members),
                members.isEmpty() ? List.of() : TableSize.choices(Arrays.copyOf(configured, different)));
    }
}
