package io.weir.failover;

import java.util.List;

/** The load balancer on one host of the failover test. keepalived is managed separately. */
public interface Balancer extends AutoCloseable {

    /** Starts or restarts the load balancer, and waits until it forwards. */
    void start();

    /**
     * Waits until this load balancer has synchronized its connections with its peers.
     *
     * @param runningHosts the number of running hosts, including this host
     */
    void awaitPeers(int runningHosts);

    /**
     * Removes the kernel state that a power failure would erase, such as BPF pins. Deleting the network namespace does
     * not remove this state.
     */
    default void eraseKernelState() {}

    /** The ids of the load balancer's processes. */
    List<Long> pids();

    /**
     * Returns the notify lines for the vrrp_sync_group block of keepalived.conf, or an empty string. These lines name
     * the scripts to run when the VIPs move.
     */
    String notifyLines();

    @Override
    void close();
}
