// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.Destination;
import io.weir.model.IpAddress;
import java.util.Locale;
import java.util.Map;

/** A backend server from the imported file, which becomes a Weir target. */
final class Server {

    final Directive origin;
    String name = "";
    /** An IP address or a DNS name. */
    String host = "";
    /** Whether {@link #host} is a DNS SRV name. If so, the ports come from the SRV records. */
    boolean isSrv;

    /** The server's port. If 0, the client's destination port plus {@link #portOffset} is used. */
    int port;

    int portOffset;
    int weight = 1;
    boolean isBackup;
    /** True if the original load balancer can start without resolving this server's host name. */
    boolean isOptional;

    int maxConnections;
    /** The EDN keys and values of the server's health check; empty if the server is not checked. */
    Map<String, String> check = Map.of();

    Server(Directive origin) {
        this.origin = origin;
    }

    void setHost(String text) {
        if (text.contains(":") || isNumeric(text)) {
            host = origin.address(text).toString();
        } else if (Patterns.matches(text, "[A-Za-z0-9_.-]{1," + Destination.MAX_HOST_LENGTH + "}")) {
            host = text.equalsIgnoreCase("localhost") ? "127.0.0.1" : text.toLowerCase(Locale.ROOT);
        } else {
            throw origin.invalid("'" + text + "' is neither an address nor a host name");
        }
    }

    /**
     * Switches to DNS SRV lookup. The server's weight then acts as a percentage of each SRV record's weight. So a
     * nonzero weight is set to 100, which leaves the records' weights unchanged.
     */
    void useSrv(String srvName) {
        setHost(srvName);
        isSrv = true;
        weight = weight == 0 ? 0 : 100;
    }

    boolean isNamed() {
        return !host.contains(":") && !isNumeric(host);
    }

    private static boolean isNumeric(String text) {
        return Patterns.matches(text, "[0-9.]+");
    }

    boolean mayServe(IpAddress.Family family) {
        return isNamed() || host.contains(":") == (family == IpAddress.Family.V6);
    }

    String endpoint(int targetPort) {
        return (host.contains(":") ? "[" + host + "]" : host) + (targetPort == 0 ? "" : ":" + targetPort);
    }

    /** Returns a copy for use as the only server of a pool. The copy has the default weight and is not a backup. */
    Server standaloneCopy() {
        Server copy = new Server(origin);
        copy.name = name;
        copy.host = host;
        copy.isSrv = isSrv;
        copy.port = port;
        copy.portOffset = portOffset;
        copy.maxConnections = maxConnections;
        copy.isOptional = isOptional;
        copy.check = check;
        return copy;
    }
}
