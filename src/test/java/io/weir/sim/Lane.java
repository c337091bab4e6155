package io.weir.sim;

/** The independent connections between two nodes: one for target state (FACTS) and one for flow replication. */
public enum Lane {
    FACTS,
    FLOWS
}
