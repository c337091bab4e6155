// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import io.weir.system.Feature.Kind;
import io.weir.testing.Seed;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A test scenario that is generated from a random seed.
 *
 * @param features the network topology, the cluster-wide options and the events
 * @param events the events in the order in which they happen
 * @param releasedKeysOnly whether the configuration must be valid for the last release
 */
record Scenario(
        long seed, Set<Feature> features, List<Feature> events, List<Service> services, boolean releasedKeysOnly) {

    private static final int SERVICE_COUNT = 4;

    static Scenario of(long seed) {
        Random random = Seed.random(seed);
        Set<Feature> features = EnumSet.noneOf(Feature.class);
        choose(features, Kind.NETWORK, 1, random);
        addRandomly(features, Kind.SITE, 0.25, random);
        List<Feature> events = choose(features, Kind.EVENT, 3, random);
        List<Service> services = new ArrayList<>();
        for (int number = 1; number <= SERVICE_COUNT; number++) {
            Set<Feature> serviceFeatures = EnumSet.copyOf(features);
            choose(serviceFeatures, Kind.MODE, 1, random);
            choose(serviceFeatures, Kind.FAMILY, 1, random);
            // Vary how many options a service gets. Some services should get only a few options, because one option can
            // hide a bug in another option.
            addRandomly(serviceFeatures, Kind.OPTION, random.nextDouble(0.1, 0.45), random);
            addRandomly(serviceFeatures, Kind.TRAFFIC, 0.6, random);
            services.add(new Service(number, serviceFeatures));
        }
        services.replaceAll(service -> withNewerOptions(service, random, seed));
        for (Feature feature : Kind.NEWER_SITE.features()) {
            // Each setting after ADDRESS_HOOK has its own random generator, so that older seeds keep their events.
            Random generator = feature.compareTo(Feature.ADDRESS_HOOK) > 0
                    ? Seed.random(Objects.hash(seed, feature.name()))
                    : random;
            if (generator.nextBoolean()
                    && features.containsAll(feature.prerequisites())
                    && services.stream()
                            .allMatch(service -> Feature.areCompatible(union(service.features(), List.of(feature))))) {
                features.add(feature);
                services.replaceAll(
                        service -> new Service(service.number(), union(service.features(), List.of(feature))));
            }
        }
        Scenario scenario = new Scenario(seed, features, events, services, false)
                .withConfigFaults()
                .withNewerEvents()
                .withOptionalEvent(Feature.DRAIN_FAILOVER);
        if (services.stream().anyMatch(UnreplicatedFailover::appliesTo)) {
            scenario = scenario.withEvents(List.of(Feature.UNREPLICATED_FAILOVER), random);
        }
        if (!scenario.has(Feature.BGP)) {
            scenario = scenario.withOptionalEvent(Feature.QUICK_FAILBACK);
            if (!scenario.has(Feature.ADDRESS_HOOK)) {
                scenario = scenario.withOptionalEvent(Feature.FAILOVER_TO_STOPPED);
            }
        }
        return scenario.withOptionalEvent(Feature.RESTART_DURING_OUTAGE).withOptionalEvent(Feature.STOP_IN_STANDBY);
    }

    /**
     * Randomly adds options that the last Weir release does not support.
     *
     * <p>Call this after all other uses of {@code random}, so that existing seeds keep producing the same scenarios.
     */
    private static Service withNewerOptions(Service service, Random random, long seed) {
        Set<Feature> serviceFeatures = EnumSet.copyOf(service.features());
        for (Feature option : Kind.NEWER_OPTION.features()) {
            // Adding an option to Feature must not change the other choices that a seed produces. So each recent option
            // (any after SOURCE_NETWORKS) has its own random generator.
            Random generator = option.compareTo(Feature.SOURCE_NETWORKS) > 0
                    ? Seed.random(Objects.hash(seed, service.number(), option.name()))
                    : random;
            if (generator.nextBoolean() && serviceFeatures.containsAll(option.prerequisites())) {
                add(serviceFeatures, option);
            }
        }
        return new Service(service.number(), serviceFeatures);
    }

    /** Inserts random configuration faults, and leaves the rest of the scenario unchanged. */
    private Scenario withConfigFaults() {
        // Use a separate random generator, so that picking the faults does not affect the scenario's other random
        // choices.
        Random random = Seed.random(~seed);
        List<Feature> faults = shuffled(Kind.CONFIG_FAULT, random).stream()
                .filter(fault -> features.containsAll(fault.prerequisites()))
                // Scenarios with configuration revisions are rare, so give them more faults.
                .limit(has(Feature.REVISION) ? 4 : random.nextInt(2))
                .toList();
        return withEvents(faults, random);
    }

    /**
     * Inserts events that need features added since the most recent Weir release, such as a rebalance. The rest of the
     * scenario stays the same.
     */
    private Scenario withNewerEvents() {
        Random random = Seed.random(Objects.hash(seed, Kind.NEWER_EVENT.name()));
        // A longer list would change the scenarios of existing seeds. Add further events with withOptionalEvent().
        return withEvents(
                Stream.of(Feature.REBALANCE, Feature.RESIZE)
                        .filter(_ -> random.nextInt(3) > 0)
                        .toList(),
                random);
    }

    /** Inserts an event into half of the scenarios. A separate random generator keeps the other events in order. */
    private Scenario withOptionalEvent(Feature event) {
        Random random = Seed.random(Objects.hash(seed, event.name()));
        return random.nextBoolean() ? withEvents(List.of(event), random) : this;
    }

    private Scenario withEvents(List<Feature> additions, Random random) {
        List<Feature> allEvents = new ArrayList<>(events);
        additions.forEach(event -> allEvents.add(random.nextInt(allEvents.size() + 1), event));
        return new Scenario(
                seed,
                union(features, additions),
                allEvents,
                services.stream()
                        .map(service -> new Service(service.number(), union(service.features(), additions)))
                        .toList(),
                releasedKeysOnly);
    }

    private static Set<Feature> union(Set<Feature> features, List<Feature> additions) {
        Set<Feature> result = EnumSet.copyOf(features);
        result.addAll(additions);
        return result;
    }

    Scenario withoutConfigFaults() {
        return without(Kind.CONFIG_FAULT);
    }

    Scenario withReleasedKeysOnly() {
        return new Scenario(seed, features, events, services, true)
                .without(Kind.NEWER_OPTION)
                .without(Kind.NEWER_SITE)
                .without(Kind.NEWER_EVENT);
    }

    private Scenario without(Kind kind) {
        List<String> parts = new ArrayList<>(parts());
        kind.features().forEach(feature -> parts.remove(feature.toString()));
        return keep(parts);
    }

    /** Adds {@code count} random features of a kind, and returns them. */
    private static List<Feature> choose(Set<Feature> features, Kind kind, int count, Random random) {
        List<Feature> chosen = new ArrayList<>();
        for (Feature feature : shuffled(kind, random)) {
            if (chosen.size() < count && add(features, feature)) {
                chosen.add(feature);
            }
        }
        return chosen;
    }

    private static void addRandomly(Set<Feature> features, Kind kind, double probability, Random random) {
        for (Feature feature : shuffled(kind, random)) {
            if (random.nextDouble() < probability) {
                add(features, feature);
            }
        }
    }

    private static List<Feature> shuffled(Kind kind, Random random) {
        List<Feature> result = new ArrayList<>(kind.features());
        Collections.shuffle(result, random);
        return result;
    }

    /**
     * Adds a feature and its prerequisites to {@code features}, unless that would cause a conflict. Returns whether the
     * set has changed.
     */
    private static boolean add(Set<Feature> features, Feature feature) {
        Set<Feature> combined = EnumSet.of(feature);
        combined.addAll(feature.prerequisites());
        combined.addAll(features);
        return Feature.areCompatible(combined) && features.addAll(combined);
    }

    boolean has(Feature feature) {
        return features.contains(feature);
    }

    int nodeCount() {
        return has(Feature.THREE_NODES) ? 3 : 2;
    }

    int serverNet() {
        return services.getFirst().serverNet();
    }

    /** Chooses whether an event affects server 0 or server 1. The choice depends only on the seed and the event. */
    int affectedServer(Feature event) {
        return chooseVariant(event, 2);
    }

    /** Chooses one of an event's variants. */
    int chooseVariant(Feature event, int variants) {
        return Seed.random(seed + event.ordinal()).nextInt(variants);
    }

    /** Returns the names of the services and features that can be removed to minimize a failing scenario. */
    List<String> parts() {
        return Stream.concat(
                        services.stream().map(Service::name),
                        services.stream()
                                .flatMap(service -> service.features().stream())
                                .filter(feature -> !feature.kind.isExclusive())
                                .sorted()
                                .distinct()
                                .map(Feature::toString))
                .toList();
    }

    /** This scenario with only some of its {@link #parts}. */
    Scenario keep(List<String> parts) {
        Set<Feature> kept = retainedFeatures(features, parts);
        return new Scenario(
                seed,
                kept,
                events.stream().filter(kept::contains).toList(),
                services.stream()
                        .filter(service -> parts.contains(service.name()))
                        .map(service -> new Service(service.number(), retainedFeatures(service.features(), parts)))
                        .toList(),
                releasedKeysOnly);
    }

    /**
     * Returns a scenario with a single service, which has only the given features and their prerequisites. The seed
     * chooses the traffic, and the server that each event affects.
     *
     * @throws IllegalArgumentException if the features conflict, or lack a network, a mode or an address family
     */
    static Scenario withOneService(long seed, Collection<Feature> features) {
        Set<Feature> all = EnumSet.noneOf(Feature.class);
        for (Feature feature : features) {
            if (!add(all, feature) && !all.contains(feature)) {
                throw new IllegalArgumentException(feature + " conflicts with one of " + all);
            }
        }
        for (Kind kind : Kind.values()) {
            if (kind.isExclusive() && Collections.disjoint(all, kind.features())) {
                throw new IllegalArgumentException("add one of " + kind.features());
            }
        }
        Set<Feature> siteFeatures = EnumSet.copyOf(all);
        siteFeatures.removeIf(feature -> !feature.kind.isSiteWide());
        List<Feature> events =
                all.stream().filter(feature -> feature.kind.isEvent()).toList();
        return new Scenario(seed, siteFeatures, events, List.of(new Service(1, all)), false);
    }

    private static Set<Feature> retainedFeatures(Set<Feature> features, List<String> parts) {
        return features.stream()
                .filter(feature -> Stream.concat(Stream.of(feature), feature.prerequisites().stream())
                        .allMatch(part -> part.kind.isExclusive() || parts.contains(part.toString())))
                .collect(Collectors.toCollection(() -> EnumSet.noneOf(Feature.class)));
    }

    /** The command that runs this scenario. */
    String replayCommand() {
        String command = "sudo ./weir system-test --seed " + seed;
        Set<Feature> firstFeatures = services.getFirst().features();
        if (!equals(of(seed).keep(parts())) && equals(withOneService(seed, firstFeatures))) {
            return command + " --features "
                    + firstFeatures.stream().sorted().map(Feature::toString).collect(Collectors.joining(","));
        }
        return command + (equals(of(seed)) ? "" : " --keep " + String.join(",", parts()));
    }

    @Override
    public String toString() {
        return features.stream().filter(feature -> !feature.kind.isEvent()).toList() + " " + events;
    }
}
