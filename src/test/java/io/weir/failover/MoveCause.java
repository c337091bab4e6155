package io.weir.failover;

import java.util.Collection;
import java.util.List;

/**
 * The reasons why a VIP moves to another host. Each constant lists the keepalived log messages ({@code --log-detail})
 * that identify it. If a log matches several constants, the first constant wins.
 */
public enum MoveCause {
    /** The kernel reported that an interface is down. */
    INTERFACE("an interface went down", "Netlink reports"),
    SCRIPT("weir-ready failed", "VRRP_Script(weir_ready) failed", "now returning 1"),
    FAULT("a node entered the FAULT state", "Entering FAULT STATE", "entering FAULT state"),
    GOODBYE("a node handed over", "received priority 0"),
    ADVERTS("VRRP adverts timed out", "Receive advertisement timeout"),
    PRIORITY("a node with a higher priority took over", "higher priority"),
    UNKNOWN("keepalived logged no cause");

    private final String description;
    private final List<String> logMessages;

    MoveCause(String description, String... logMessages) {
        this.description = description;
        this.logMessages = List.of(logMessages);
    }

    /** Finds the cause of a VIP move in the lines that all nodes logged around that time. */
    static MoveCause of(Collection<String> logLines) {
        for (MoveCause cause : values()) {
            if (logLines.stream().anyMatch(line -> cause.logMessages.stream().anyMatch(line::contains))) {
                return cause;
            }
        }
        return UNKNOWN;
    }

    public String description() {
        return description;
    }
}
