// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.LongStream;

/** Converts the virtual servers of a keepalived file. Other parts, such as VRRP, remain keepalived's job. */
final class KeepalivedVirtualServers {

    private static final int MAX_RANGE = 4096;

    private final Draft draft;
    private final Map<String, Directive> groups = new HashMap<>();
    private final Map<Object, Directive> bySocket = new HashMap<>();

    KeepalivedVirtualServers(Draft draft) {
        this.draft = draft;
    }

    static boolean isIpvsBlock(Directive directive) {
        return directive.is("virtual_server(_group)?|local_address_group|SSL");
    }

    void read(List<Directive> topLevel) {
        topLevel.stream()
                .filter(KeepalivedVirtualServers::isIpvsBlock)
                .forEach(group -> groups.put(group.keyword() + " " + group.wordOr(1, ""), group));
        Directive.readEach(topLevel, directive -> {
            if (directive.is("virtual_server")) {
                readVirtualServer(directive);
            } else if (directive.is("SSL")) {
                directive.differs(
                        "checks neither present nor verify a certificate; write a check of :type :command if the servers ask for one");
            } else if (!isIpvsBlock(directive)) {
                reportMisplaced(directive);
            }
        });
    }

    private void reportMisplaced(Directive directive) {
        if (directive.is("(real|virtual|sorry)_server")) {
            directive.breaks("keepalived ignores it in this place; check the lines above for a wrong brace or keyword");
        } else if (directive.is("lvs_timeouts")) {
            directive.differs(
                    "Weir keeps idle connections while its flow table has room; :connection-timeout-sec sets the minimum time");
        } else {
            directive.block.forEach(this::reportMisplaced);
        }
    }

    private void readVirtualServer(Directive server) {
        String name = server.last("protocol")
                .map(protocol -> protocol.word(1).toUpperCase(Locale.ROOT))
                .orElse("UDP");
        if (!server.has("protocol")) {
            server.differs(
                    "no protocol is set, so the service is UDP, as in keepalived; write 'protocol TCP' if that is meant");
        }
        if (name.equals("SCTP")) {
            throw new Unsupported("Weir balances TCP and UDP; keep this service on the old load balancer");
        }
        Protocol protocol = name.startsWith("UDP") ? Protocol.UDP : Protocol.TCP;
        List<ImportedListener> listeners = new ArrayList<>();
        boolean isGroup = server.word(1).equals("group");
        if (isGroup) {
            Directive group = groups.get("virtual_server_group " + server.word(2));
            if (group == null) {
                throw server.invalid("there is no virtual_server_group '" + server.word(2) + "'");
            }
            Directive.readEach(group.block, entry -> listeners.addAll(listeners(entry, 0, protocol)));
        } else {
            listeners.addAll(listeners(server, 1, protocol));
        }
        listeners.removeIf(listener -> isDuplicate(listener, server));
        if (!listeners.isEmpty()) {
            ImportedListener first = listeners.getFirst();
            String proxy = isGroup
                    ? server.word(2)
                    : first.address() + "-" + first.ports() + (protocol == Protocol.UDP ? "-udp" : "");
            Pool pool = new KeepalivedPool(draft, server, proxy, groups).read(listeners);
            draft.add(server, proxy, listeners, _ -> Routing.to(pool), Map.of(), Map.of());
        }
    }

    private boolean isDuplicate(ImportedListener listener, Directive server) {
        Directive first = bySocket.putIfAbsent(listener.socketKey(), server);
        if (first != null) {
            server.differs("it is left out, because " + first.line
                    + " has this service too, and IPVS can have it once; remove one");
        }
        return first != null;
    }

    private static List<ImportedListener> listeners(Directive entry, int index, Protocol protocol) {
        if (entry.word(index).equals("fwmark")) {
            throw new Unsupported(
                    "Weir cannot match firewall marks; write the addresses and ports from the firewall's rules instead");
        }
        String port = entry.wordOr(index + 1, "0");
        PortRange ports = port.equals("0") ? new PortRange(1, PortRange.MAX_PORT) : PortRange.of(entry.port(port));
        return addresses(entry, entry.word(index)).stream()
                .map(address -> new ImportedListener(entry, address, ports, protocol, ""))
                .toList();
    }

    /** Expands an address, a prefix, or a range such as 10.0.0.1-10.0.0.9 or 10.0.0.1-9. */
    static List<IpAddress> addresses(Directive entry, String text) {
        String[] bounds =
                Patterns.matches(text, "[0-9a-fA-F.:]+-[0-9a-fA-F.:]+") ? text.split("-", 2) : new String[] {text};
        boolean isPrefix = Patterns.matches(text, "[0-9a-fA-F.:]+/[0-9]+") && !entry.is("virtual_server");
        IpAddress first = isPrefix
                ? MatchKeys.prefix(entry, text).address()
                : entry.address(bounds[0].replaceFirst("/[0-9]+$", ""));
        long count = 1;
        if (isPrefix) {
            int hostBits = first.family().bits() - MatchKeys.prefix(entry, text).prefixLength();
            count = 1L << Math.min(hostBits, 32);
        } else if (bounds.length == 2) {
            String last = bounds[1].matches(".*[.:].*") ? bounds[1] : bounds[0].replaceFirst("[^.:]*$", bounds[1]);
            count = entry.address(last).low() - first.low() + 1;
        }
        if (count < 1 || count > MAX_RANGE) {
            throw new Unsupported("Weir lists each address, and this range is empty or has more than " + MAX_RANGE
                    + "; name those that are used");
        }
        return LongStream.range(0, count)
                .mapToObj(i -> new IpAddress(first.family(), first.high(), first.low() + i))
                .toList();
    }
}
