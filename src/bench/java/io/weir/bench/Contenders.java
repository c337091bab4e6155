package io.weir.bench;

import io.weir.dataplane.abi.Reason;
import java.util.Optional;

/**
 * The data path and the prototype, sized for a number of connections. Each address family has its own data path, and
 * both tables are equally full.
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

    Contenders(Driver driver, WeirTables.Wire wire, int connections) {
        this.driver = driver;
        this.connections = connections;
        this.v4 = new WeirTables(connections, wire);
        this.v6 = new WeirTables(connections, wire);
        this.prototype = new Prototype(2 * connections, wire);
        driver.install(PROTOTYPE, prototype.xdp());
        driver.install(WEIR_V4, v4.xdp());
        driver.install(WEIR_V6, v6.xdp());
    }

    /** The number of the program that handles a family's packets. */
    static int weir(Addresses net) {
        return net.v4() ? WEIR_V4 : WEIR_V6;
    }

    static int prototype() {
        return PROTOTYPE;
    }

    /** Fills the tables with established flows. */
    void installFlows() {
        v4.installFlows(Addresses.V4, connections, driver.jiffies());
        v6.installFlows(Addresses.V6, connections, driver.jiffies());
        prototype.installFlows(connections);
    }

    /** Makes the prototype's flows as old as under steady traffic. */
    void agePrototype() {
        prototype.age();
    }

    /** The flow table of an address family, paired with the prototype's table. */
    FlowTable table(Addresses net) {
        return new FlowTable((net.v4() ? v4 : v6)::map, Optional.of(prototype.entries()));
    }

    /** Fails if packets took another path through the program, because the result would then be wrong. */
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
