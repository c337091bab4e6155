package io.weir.engine.plan;

import io.weir.engine.facts.Adjustment;
import io.weir.engine.facts.Listing;
import io.weir.engine.facts.Observed;
import io.weir.engine.facts.State;
import io.weir.engine.plan.Ids.Member;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress.Family;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Target;
import io.weir.policy.Backups;
import io.weir.policy.Candidate;
import io.weir.policy.Cause;
import io.weir.policy.Exclusion;
import io.weir.policy.RoundRobinTable;
import io.weir.policy.TableSize;
import io.weir.policy.UnhealthyOrigin;
import io.weir.policy.Weights;
import io.weir.policy.Weights.Effective;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * The effective weights and Maglev tables of one target group.
 *
 * @param backups the targets that DNS SRV records mark as backups
 */
record GroupPlan(List<PlannedTarget> targets, Set<Endpoint> backups, TableSpec v4, TableSpec v6) {

    private static final Exclusion NONE_LISTED = new Exclusion(Cause.UNRESOLVED, "the source lists no target");
    private static final Exclusion OTHER_PORT =
            new Exclusion(Cause.UNRESOLVED, "in :mode :dsr a target needs the listener's port");

    /**
     * @param endpoint the address and port; empty while the host name is unresolved
     * @param keepsUdpFlows whether the target keeps its UDP flows and persistence entries when its weight is 0
     */
    record PlannedTarget(Target target, Optional<Endpoint> endpoint, Effective effective, boolean keepsUdpFlows) {

        private Endpoint resolved() {
            return endpoint.orElseThrow();
        }
    }

    /**
     * The input for building one Maglev table.
     *
     * @param members the targets, sorted by endpoint. A target with weight zero gets no new flows, but keeps its
     *     existing UDP flows
     * @param sizes the possible table sizes, best first
     */
    record TableSpec(List<Member> members, List<Integer> sizes, TableOrder order) {

        boolean isEmpty() {
            for (Member member : members) {
                if (member.weight() != 0) {
                    return false;
                }
            }
            return true;
        }
    }

    /** One address of a target, with the inputs from which its effective weight is computed. */
    private record Address(Target target, Optional<Endpoint> endpoint, Adjustment adjustment, Backups.Member member) {}

    /** A configured or discovered target. A host name counts as one server, even if it has several addresses. */
    private record Server(Target target, List<Endpoint> endpoints, int tier) {}

    static GroupPlan of(Group group, Proxy proxy, WeightInputs inputs, boolean isByClient, State state) {
        TableOrder order = inputs.order(isByClient);
        Optional<Family> vipFamily = proxy.listen().family().filter(_ -> proxy.hasTunnel());
        Set<Endpoint> tunnelled = new HashSet<>();
        Function<Endpoint, Family> clientFamily = target -> tunnelled.contains(target)
                ? vipFamily.orElseThrow()
                : target.address().family();
        boolean isLeastConn = order == TableOrder.ROUND_ROBIN && inputs.algorithm() == Algorithm.LEAST_CONNECTIONS;
        List<Address> addresses = new ArrayList<>();
        Set<Endpoint> backups = new HashSet<>();
        int position = 0;
        for (Target entry : group.targets()) {
            List<Server> servers = servers(entry, state.observed());
            for (Server server : servers) {
                Target target = server.target();
                List<Endpoint> endpoints = server.endpoints();
                // If the target has no address in the VIP's family, tunnel across families (such as IPv4 in IPv6).
                if (vipFamily.isPresent()
                        && endpoints.stream()
                                .noneMatch(address -> address.address().family() == vipFamily.get())) {
                    tunnelled.addAll(endpoints);
                }
                if (server.tier() > 0) {
                    backups.addAll(endpoints);
                }
                Candidate configured = Candidate.of(target.weight())
                        .sharedAmong(Math.max(1, endpoints.size()))
                        .leastConnections(isLeastConn && !inputs.isWeighted() ? 1.0 / Math.max(1, target.weight()) : 1);
                boolean isBackup = group.options(target).backup() || server.tier() > 0;
                var member = new Backups.Member(configured, UnhealthyOrigin.NONE, isBackup, position + server.tier());
                addAddresses(addresses, server, member, proxy, state);
            }
            position += servers.getLast().tier() + 1;
        }
        Effective[] effective = effective(addresses, clientFamily, inputs);
        List<PlannedTarget> planned = new ArrayList<>();
        for (int i = 0; i < effective.length; i++) {
            Address address = addresses.get(i);
            Effective share = isLeastConn && effective[i].reason() instanceof Weights.Reason.Configured
                    ? new Effective(effective[i].weight(), effective[i].parts(), new Weights.Reason.FewestConnections())
                    : effective[i];
            planned.add(new PlannedTarget(address.target(), address.endpoint(), share, keepsClients(address, inputs)));
        }
        return new GroupPlan(
                List.copyOf(planned),
                Set.copyOf(backups),
                tableSpec(planned, clientFamily, servingFamily(planned, Family.V4, inputs), order),
                tableSpec(planned, clientFamily, servingFamily(planned, Family.V6, inputs), order));
    }

    private static List<Server> servers(Target entry, Observed observed) {
        List<Listing.Member> members = observed.listing(entry.destination()).members();
        return members.isEmpty()
                ? List.of(new Server(entry, observed.endpoints(entry), 0))
                : members.stream()
                        .map(member -> new Server(member.asTarget(entry), List.of(member.endpoint()), member.tier()))
                        .toList();
    }

    private static void addAddresses(
            List<Address> addresses, Server server, Backups.Member configured, Proxy proxy, State state) {
        Target target = server.target();
        if (server.endpoints().isEmpty()) {
            boolean isEmptyList =
                    state.observed().sources().containsKey(target.destination().text());
            Candidate unresolved = configured.candidate().excluded(isEmptyList ? NONE_LISTED : Exclusion.UNRESOLVED);
            var member =
                    new Backups.Member(unresolved, UnhealthyOrigin.NONE, configured.isBackup(), configured.position());
            addresses.add(new Address(target, Optional.empty(), Adjustment.NONE, member));
        }
        for (Endpoint endpoint : server.endpoints()) {
            Adjustment adjustment = state.adjustment(new ProxyTarget(proxy.name(), endpoint));
            Candidate candidate = configured.candidate();
            if (!isReachable(endpoint, state)) {
                candidate = candidate.excluded(Exclusion.NO_INTERFACE);
            } else if (endpoint.hasPort()
                    && endpoint.port() != proxy.listen().port()
                    && proxy.directReturn().isPresent()) {
                // Direct server return cannot change the port, so a target must use the listener's port. Validation
                // already enforces this for configured targets, but it cannot see discovered targets.
                candidate = candidate.excluded(OTHER_PORT);
            }
            var member = new Backups.Member(
                    adjustment.applyTo(candidate), adjustment.origin(), configured.isBackup(), configured.position());
            addresses.add(new Address(target, Optional.of(endpoint), adjustment, member));
        }
    }

    /**
     * Chooses between IPv4 and IPv6 targets, preferring the clients' own family. Health is ignored, so that the choice
     * stays stable.
     */
    private static Family servingFamily(List<PlannedTarget> targets, Family clients, WeightInputs inputs) {
        if (!inputs.crossesFamilies()) {
            return clients;
        }
        List<Family> present = targets.stream()
                .flatMap(target -> target.endpoint().stream())
                .map(endpoint -> endpoint.address().family())
                .toList();
        return present.isEmpty() || present.contains(clients) ? clients : present.getFirst();
    }

    /**
     * Whether existing clients may stay on a target that is out of rotation. For example, with session persistence, an
     * FTP client must still be able to open data connections to its drained server.
     */
    private static boolean keepsClients(Address address, WeightInputs inputs) {
        List<Exclusion> exclusions = address.member().candidate().exclusions();
        return address.adjustment().keepsUdpFlows()
                || inputs.hasStickyTable()
                        && !exclusions.isEmpty()
                        && List.of(Exclusion.DRAINED, Exclusion.NO_WEIGHT).containsAll(exclusions);
    }

    /** Computes the effective weights, separately for IPv4 and IPv6 clients. */
    private static Effective[] effective(
            List<Address> addresses, Function<Endpoint, Family> clientFamily, WeightInputs inputs) {
        Effective[] effective = new Effective[addresses.size()];
        for (Family family : Family.values()) {
            int[] indices = new int[effective.length];
            List<Backups.Member> familyMembers = new ArrayList<>();
            List<UnhealthyOrigin> origins = new ArrayList<>();
            for (int i = 0; i < effective.length; i++) {
                Address address = addresses.get(i);
                if (address.endpoint().map(clientFamily).orElse(family) == family) {
                    indices[familyMembers.size()] = i;
                    familyMembers.add(address.member());
                    origins.add(address.member().origin());
                }
            }
            if (familyMembers.isEmpty()) {
                continue;
            }
            List<Candidate> group =
                    UnhealthyOrigin.readmitted(inputs.backups().apply(familyMembers), origins, inputs.whenNoTarget());
            List<Effective> shares = Weights.effective(group, inputs.whenNoTarget());
            for (int i = 0; i < familyMembers.size(); i++) {
                if (effective[indices[i]] == null || isLast(effective[indices[i]])) {
                    effective[indices[i]] = shares.get(i);
                }
            }
        }
        return effective;
    }

    private static boolean isLast(Effective effective) {
        return effective.reason() instanceof Weights.Reason.Excluded excluded && excluded.isLast();
    }

    static boolean isReachable(Endpoint endpoint, State state) {
        return endpoint.zone().isEmpty() || state.hasLink(endpoint.zone().get());
    }

    /** Collects the endpoints and weights for one table. The weights of duplicate endpoints are added up. */
    private static TableSpec tableSpec(
            List<PlannedTarget> targets, Function<Endpoint, Family> clientFamily, Family family, TableOrder order) {
        List<PlannedTarget> sorted = new ArrayList<>();
        for (PlannedTarget target : targets) {
            if (target.endpoint().isPresent() && clientFamily.apply(target.resolved()) == family) {
                sorted.add(target);
            }
        }
        sorted.sort((a, b) -> a.resolved().compareTo(b.resolved())); // usually already sorted, so this is cheap
        int[] configured = new int[sorted.size()];
        List<Member> members = new ArrayList<>();
        int distinct = 0;
        for (int i = 0; i < sorted.size(); distinct++) {
            Endpoint endpoint = sorted.get(i).resolved();
            int effective = 0;
            boolean keepsUdpFlows = false;
            for (; i < sorted.size() && sorted.get(i).resolved().equals(endpoint); i++) {
                configured[distinct] += sorted.get(i).target().weight();
                effective += sorted.get(i).effective().parts();
                keepsUdpFlows |= sorted.get(i).keepsUdpFlows();
            }
            if (effective > 0 || keepsUdpFlows) {
                members.add(new Member(endpoint, effective));
            }
        }
        if (members.isEmpty()) {
            return new TableSpec(List.of(), List.of(), order);
        }
        List<Integer> sizes = TableSize.choices(Arrays.copyOf(configured, distinct));
        int[] weights = Member.weights(members);
        if (order == TableOrder.ROUND_ROBIN) {
            sizes = RoundRobinTable.sizes(weights, sizes);
        }
        int divisor = RoundRobinTable.gcd(weights); // reduce the weights, so that 2:4 and 1:2 share a table
        if (divisor > 1) {
            members.replaceAll(member -> new Member(member.endpoint(), member.weight() / divisor));
        }
        return new TableSpec(List.copyOf(members), sizes, order);
    }
}
