package io.weir.engine.plan;

import io.weir.engine.RefusedException;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Observed;
import io.weir.engine.facts.State;
import io.weir.engine.image.Image;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Checks whether a configuration fits into the BPF maps, by doing a dry run of the planner. The planner shares and
 * shrinks Maglev tables, so simply adding up their sizes would overestimate the need.
 */
public final class TrialPlan {

    /** Host names get placeholder addresses, counting up from 240.0.0.0 (a reserved IPv4 range). */
    private static final long FIRST_PLACEHOLDER = 0xf000_0000L;

    private TrialPlan() {}

    /** Returns an error if the configuration does not fit into the BPF maps. Targets given by name are not counted. */
    public static Optional<String> capacityError(Desired desired) {
        return capacityError(desired, Map.of());
    }

    /**
     * Returns an error if the configuration does not fit into the BPF maps, assuming that each host name resolves to
     * one address. Returns empty if there are no host names, because {@link #capacityError} covers that case.
     */
    public static Optional<String> errorWithNames(Desired desired) {
        Map<String, List<IpAddress>> names = new HashMap<>();
        desired.proxies().stream()
                .flatMap(Proxy::hosts)
                .forEach(host -> names.putIfAbsent(host, List.of(placeholder(names.size()))));
        return names.isEmpty() ? Optional.empty() : capacityError(desired, names);
    }

    private static IpAddress placeholder(int number) {
        return new IpAddress(IpAddress.Family.V4, 0, FIRST_PLACEHOLDER + number);
    }

    private static Optional<String> capacityError(Desired desired, Map<String, List<IpAddress>> names) {
        Observed observed = Observed.EMPTY.withLinks(links(desired)).withNames(names);
        State state = State.INITIAL.with(observed).with(desired);
        Image empty = Image.empty(new Image.Parameters(desired.settings().timeouts(), false, false, 0));
        try {
            Installed installed = new Installed(empty, Set.of(), Set.of(), Map::of, false);
            ImagePlanner.derive(state, ImagePlan.recovered(empty, 0, 0), installed, 0);
            return Optional.empty();
        } catch (RefusedException full) {
            return Optional.of(String.valueOf(full.getMessage()));
        }
    }

    private static Map<String, Event.Link> links(Desired desired) {
        Map<String, Event.Link> links = new HashMap<>(Map.of("*", new Event.Link(1, Set.of(Cidr.of(placeholder(0))))));
        for (Proxy proxy : desired.proxies()) {
            Stream<String> zones = Observed.EMPTY.endpoints(proxy).flatMap(target -> target.zone().stream());
            Stream.concat(proxy.withLoopback(proxy.listen().interfaces()).stream(), zones)
                    .forEach(name -> links.putIfAbsent(name, new Event.Link(links.size() + 1)));
        }
        return links;
    }
}
