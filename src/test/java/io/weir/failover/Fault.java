package io.weir.failover;

/** The events that make the VRRP master lose the VIPs to another node. */
public enum Fault {
    /** Both network cables of the host are disconnected at the same time. */
    CUT("host dies (cables cut)"),
    KILL("kill -9 of all processes"),
    FREEZE("SIGSTOP of all processes"),
    /** keepalived is stopped cleanly, and hands the VIPs over to its peer. */
    PLANNED("planned switchover"),
    /** The host loses power: the test removes its network namespace. */
    POWER_OFF("power off");

    private final String description;

    Fault(String description) {
        this.description = description;
    }

    public String description() {
        return description;
    }
}
