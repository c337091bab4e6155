package io.weir.lab;

import io.weir.LoadBalancer;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;

/**
 * Simulates an operator who makes random changes through the Java API. Each change is first recorded in a {@link
 * AllowedServerHistory}, which tracks the servers that may answer.
 *
 * <p>Every proxy always keeps a usable target, so an unanswered client indicates a bug.
 */
final class Operator {

    private static final int MAX_CHANGED_PER_RELOAD = 6;

    /** The drain timeout. It is longer than the test, so that no drain times out. */
    private static final Duration DRAIN = Duration.ofMinutes(30);

    enum Action {
        CHANGE,
        DRAIN,
        FORCE_HEALTH,
        TOGGLE_CIRCUIT,
        RELOAD
    }

    private final Site site;
    private final LoadBalancer balancer;
    private final AllowedServerHistory ledger;
    private final Random random;
    private final int serverCount;
    private final int firstPort;
    private final Service[] services;
    private final Map<Action, Integer> actionCounts = new EnumMap<>(Action.class);

    /** @param services the number of proxies, on consecutive ports from {@code firstPort} */
    Operator(
            Site site,
            LoadBalancer balancer,
            AllowedServerHistory ledger,
            Random random,
            int serverCount,
            int firstPort,
            int services) {
        this.site = site;
        this.balancer = balancer;
        this.ledger = ledger;
        this.random = random;
        this.serverCount = serverCount;
        this.firstPort = firstPort;
        this.services = new Service[services];
        Arrays.fill(this.services, new Service(new int[serverCount], 0, 0, 0));
    }

    /**
     * The current state of the proxy on one port. The int fields are bit masks with one bit per server.
     *
     * @param weights the weight of each server; all are 0 if the port has no proxy
     * @param circuitOpen the servers with an open circuit breaker
     */
    private record Service(int[] weights, int drained, int down, int circuitOpen) {

        int members() {
            int members = 0;
            for (int i = 0; i < weights.length; i++) {
                members |= weights[i] > 0 ? 1 << i : 0;
            }
            return members;
        }

        /**
         * Returns a bit mask of the servers that may answer. A server with an open circuit breaker is included only if
         * no other server is usable.
         */
        int allowed() {
            int usable = members() & ~drained & ~down;
            return (usable & ~circuitOpen) != 0 ? usable & ~circuitOpen : usable;
        }

        /**
         * Returns a copy with the given weights. Weight 0 removes a server from the proxy, which also clears the
         * server's drain, health and circuit breaker state.
         */
        Service withWeights(int[] newWeights) {
            int retained = new Service(newWeights, 0, 0, 0).members() & members();
            return new Service(newWeights, drained & retained, down & retained, circuitOpen & retained);
        }

        boolean isListening() {
            return members() != 0;
        }
    }

    Map<Action, Integer> actionCounts() {
        return actionCounts;
    }

    int totalActions() {
        return actionCounts.values().stream().mapToInt(Integer::intValue).sum();
    }

    /** Performs one random action. The data path has applied it when this method returns. */
    void performRandomAction() {
        int index = random.nextInt(services.length);
        Action action = Action.values()[random.nextInt(Action.values().length)];
        boolean acted = switch (action) {
            case CHANGE -> change(index);
            case RELOAD -> reload();
            case DRAIN, FORCE_HEALTH, TOGGLE_CIRCUIT -> services[index].isListening() && toggle(index, action);
        };
        if (acted) {
            actionCounts.merge(action, 1, Integer::sum);
        }
    }

    private boolean change(int index) {
        boolean wasListening = services[index].isListening();
        Service next = randomNextState(index);
        recordChange(index, next);
        if (!wasListening) {
            balancer.proxies().add(proxy(index));
        } else if (next.isListening()) {
            balancer.proxies().replaceTargets(name(index), Site.group(site::serverV4, next.weights()));
        } else {
            balancer.proxies().remove(name(index));
        }
        return true;
    }

    private boolean reload() {
        Map<Integer, Proxy> proxies = new TreeMap<>();
        for (ProxyStatus status : balancer.status().proxies()) {
            proxies.put(status.proxy().listen().port() - firstPort, status.proxy());
        }
        // Pick each port at most once, because one reload cannot apply two successive changes to the same port.
        for (int index : random.ints(1 + random.nextInt(MAX_CHANGED_PER_RELOAD), 0, services.length)
                .distinct()
                .toArray()) {
            recordChange(index, randomNextState(index));
            if (services[index].isListening()) {
                proxies.put(index, proxy(index));
            } else {
                proxies.remove(index);
            }
        }
        balancer.replace(new Desired(
                List.copyOf(proxies.values()), balancer.status().settings().orElseThrow()));
        return true;
    }

    /** Toggles a random target's drain, forced health or circuit breaker, unless that would leave no usable target. */
    private boolean toggle(int index, Action action) {
        Service service = services[index];
        List<Integer> members = new ArrayList<>();
        for (int i = 0; i < serverCount; i++) {
            if (service.weights()[i] > 0) {
                members.add(i);
            }
        }
        int server = members.get(random.nextInt(members.size()));
        int bit = 1 << server;
        Service next = switch (action) {
            case DRAIN ->
                new Service(service.weights(), service.drained() ^ bit, service.down(), service.circuitOpen());
            case FORCE_HEALTH ->
                new Service(service.weights(), service.drained(), service.down() ^ bit, service.circuitOpen());
            default -> new Service(service.weights(), service.drained(), service.down(), service.circuitOpen() ^ bit);
        };
        if (next.allowed() == 0) {
            return false;
        }
        recordChange(index, next);
        Endpoint target = site.serverV4(server + 1);
        switch (action) {
            case DRAIN -> setDraining(index, target, (next.drained() & bit) != 0);
            case FORCE_HEALTH -> setForcedDown(index, target, (next.down() & bit) != 0);
            default -> setCircuitOpen(index, target, (next.circuitOpen() & bit) != 0);
        }
        return true;
    }

    private void setDraining(int index, Endpoint target, boolean isDraining) {
        if (isDraining) {
            balancer.drains().start(name(index), target, DRAIN);
        } else {
            balancer.drains().undrain(name(index), target);
        }
    }

    private void setForcedDown(int index, Endpoint target, boolean down) {
        if (down) {
            balancer.health().force(name(index), target, false);
        } else {
            balancer.health().release(name(index), target);
        }
    }

    private void setCircuitOpen(int index, Endpoint target, boolean open) {
        Optional<String> proxy = Optional.of(name(index));
        if (open) {
            balancer.circuits().open(proxy, target);
        } else if (random.nextBoolean()) {
            balancer.circuits().close(proxy, target);
        } else {
            balancer.circuits().reset(proxy, target);
        }
    }

    private void recordChange(int index, Service next) {
        ledger.recordChange(index, next.allowed());
        services[index] = next;
    }

    /** Randomly removes the proxy or changes its weights. */
    private Service randomNextState(int index) {
        if (services[index].isListening() && random.nextInt(4) == 0) {
            return services[index].withWeights(new int[serverCount]);
        }
        Service next = services[index].withWeights(weights());
        while (next.allowed() == 0) {
            next = services[index].withWeights(weights());
        }
        return next;
    }

    /** Chooses a random subset of the servers, and gives them random weights that add up to 100. */
    private int[] weights() {
        int[] weights = new int[serverCount];
        int chosenMask = 1 + random.nextInt((1 << serverCount) - 1);
        int remainingWeight = 100;
        int remainingServers = Integer.bitCount(chosenMask);
        for (int i = 0; i < serverCount; i++) {
            if ((chosenMask & 1 << i) != 0) {
                weights[i] = --remainingServers == 0
                        ? remainingWeight
                        : 1 + random.nextInt(remainingWeight - remainingServers);
                remainingWeight -= weights[i];
            }
        }
        return weights;
    }

    private Proxy proxy(int index) {
        return Site.proxy(
                name(index),
                Site.listen(Optional.of(Site.VIP_V4), firstPort + index),
                Site.group(site::serverV4, services[index].weights()));
    }

    private static String name(int index) {
        return "proxy-" + index;
    }
}
