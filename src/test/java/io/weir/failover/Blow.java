package io.weir.failover;

/** Events that hit the master and make another node take over the VIPs. */
public enum Blow {
    /** Both cables are cut at the same time. */
    CUT("host dies (cables cut)"),
    /** {@code kill -9} of all processes on the host. */
    KILL("kill -9 of all processes"),
    /** SIGSTOP of all processes on the host. */
    FREEZE("SIGSTOP of all processes"),
    /** keepalived hands over the VIPs. */
    PLANNED("planned switchover"),
    /** The host is removed. */
    POWER_OFF("power off");

    private final String words;

    Blow(String words) {
        this.words = words;
    }

    public String words() {
        return words;
    }
}
