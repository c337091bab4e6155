// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import io.weir.model.PortRange;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A difference in behavior between the original load balancer and Weir, as reported by the importer. Tests compare the
 * reported differences with the observed ones.
 *
 * @param line the line number in the imported file
 * @param ports the affected listener ports; empty if all ports are affected
 */
public record Difference(Effect effect, int line, Set<PortRange> ports) {

    private static final Pattern PORTS = Pattern.compile("(?:^|:)([0-9]{1,5})(?:-([0-9]{1,5}))?(?=,|$)");

    public boolean appliesTo(int port) {
        return ports.isEmpty() || ports.stream().anyMatch(range -> range.contains(port));
    }

    /** Returns the differences in behavior that the importer has warned about. */
    public static List<Difference> allOf(Import imported) {
        return imported.draft.remarks.effects.stream()
                .map(effect -> of(effect.getValue(), effect.getKey(), imported.draft.services))
                .toList();
    }

    private static Difference of(Effect effect, Directive directive, Collection<Draft.Service> services) {
        Set<PortRange> ports = new HashSet<>();
        // Collect the affected ports from the original "bind" and "listen" lines. These lines are more reliable than
        // the importer's output, which may lack a listener.
        flatten(directive)
                .filter(line -> List.of("bind", "listen").contains(line.keyword()))
                .flatMap(line -> line.from(1).stream().limit(2))
                .flatMap(word -> PORTS.matcher(word).results())
                .map(match -> List.of(match.group(1), match.group(match.group(2) == null ? 1 : 2)))
                .map(bounds -> bounds.stream().map(Integer::valueOf).sorted().toList())
                .filter(bounds -> bounds.getFirst() > 0 && bounds.getLast() <= PortRange.MAX_PORT)
                .forEach(bounds -> ports.add(new PortRange(bounds.getFirst(), bounds.getLast())));
        if (ports.isEmpty()) {
            services.stream()
                    .filter(service -> Stream.concat(
                                    Stream.of(service.origin()),
                                    service.routing().pools().stream().map(pool -> pool.origin))
                            .flatMap(Difference::flatten)
                            .anyMatch(directive::equals))
                    .forEach(service -> service.listeners().forEach(listener -> ports.add(listener.ports())));
        }
        return new Difference(effect, directive.line.number(), Set.copyOf(ports));
    }

    private static Stream<Directive> flatten(Directive root) {
        return Stream.concat(Stream.of(root), root.block.stream().flatMap(Difference::flatten));
    }
}
