package io.weir.failover;

import java.util.List;

/** The load balancer on a host of the drill, without keepalived. */
public interface Balancer extends AutoCloseable {

    /** Starts or restarts the load balancer, and waits until it forwards. */
    void start();

    /**
     * Waits until it is in sync with its peers.
     *
     * @param alive the number of living hosts, including this one
     */
    void awaitPeers(int alive);

    /** The ids of the load balancer's processes. */
    List<Long> processes();

    /** Lines for keepalived's sync group that run when the VIPs arrive or leave; may be empty. */
    String notifications();

    @Override
    void close();
}
