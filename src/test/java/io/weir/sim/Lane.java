package io.weir.sim;

/**
 * The two independent connections between two nodes. FACTS carries the state of targets, such as health and drains.
 * FLOWS carries replicated flows.
 */
public enum Lane {
    FACTS,
    FLOWS
}
