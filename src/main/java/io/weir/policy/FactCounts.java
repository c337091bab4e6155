package io.weir.policy;

/**
 * Counters of the cluster's exchange of facts. A fact is one target's health, circuit or drain state.
 *
 * @param known the facts currently known, including those about targets that are not configured here
 * @param said facts sent by this node
 * @param heard facts received from peers, new or not
 * @param changed received facts that were new
 * @param exchanges how often this node has started to compare its facts with a peer's
 * @param agreed how many of those comparisons were completed
 * @param ahead facts with a timestamp more than a minute ahead of this host's clock
 * @param malformed invalid frames that were dropped
 * @param otherVersion dropped frames from nodes of another version
 * @param noRoom facts about unconfigured targets that were dropped because too many were stored
 * @param gossipLost gossip dropped because it arrived too fast; the next comparison repairs the loss
 */
public record FactCounts(
        long known,
        long said,
        long heard,
        long changed,
        long exchanges,
        long agreed,
        long ahead,
        long malformed,
        long otherVersion,
        long noRoom,
        long gossipLost) {

    public static final FactCounts NONE = new FactCounts(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0);

    public FactCounts withGossipLost(long lost) {
        return new FactCounts(
                known, said, heard, changed, exchanges, agreed, ahead, malformed, otherVersion, noRoom, lost);
    }
}
