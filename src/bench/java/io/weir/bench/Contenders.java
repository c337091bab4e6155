package io.weir.bench;

import io.weir.stats.Reason;

/**
 * Sets up the three programs that the benchmark compares: Weir for IPv4, Weir for IPv6, and the "prototype", a minimal
 * BPF load balancer that serves as the baseline. Their flow tables are filled to the same level.
 */
final class Contenders implements AutoCloseable {

    private static final int PROTOTYPE = 1;
    private static final int WEIR_V4 = 2;
    private static final int WEIR_V6 = 3;

    private final WeirTables v4;
    private final WeirTables v6;
    private final Prototype prototype;
    private final int connections;
    private final Driver driver;

    Contenders(Driver driver, WeirTables.Topology wire, int connections) {
        this.driver = driver;
        this.connections = connections;
        this.v4 = new WeirTables(connections, wire);
        this.v6 = new WeirTables(connections, wire);
        this.prototype = new Prototype(2 * connections, wire);
        driver.install(PROTOTYPE, prototype.xdp());
        driver.install(WEIR_V4, v4.xdpCopies());
        driver.install(WEIR_V6, v6.xdpCopies());
    }

    /** Returns the index under which Weir's program for this address family is installed in the {@link Driver}. */
    static int weirIndex(Addresses addresses) {
        return addresses.v4() ? WEIR_V4 : WEIR_V6;
    }

    static int prototypeIndex() {
        return PROTOTYPE;
    }

    /** Fills the tables with established flows. */
    void installFlows() {
        v4.installFlows(Addresses.V4, connections, driver.jiffies());
        v6.installFlows(Addresses.V6, connections, driver.jiffies());
        prototype.installFlows(connections);
    }

    /** Simulates steady traffic in {@link Prototype} by marking each flow as active within the last second. */
    void agePrototype() {
        prototype.age();
    }

    /** Returns Weir's flow table for IPv4 or IPv6. */
    FlowTable table(Addresses addresses) {
        return new FlowTable((addresses.v4() ? v4 : v6)::map);
    }

    /**
     * Checks that the benchmark measured the intended code path. The data path counts packets by {@link Reason}. This
     * method fails if any reason outside {@code allowed} was counted.
     */
    void requireOnly(Reason... allowed) {
        v4.requireOnly(allowed);
        v6.requireOnly(allowed);
    }

    @Override
    public void close() {
        prototype.close();
        v6.close();
        v4.close();
    }
}
