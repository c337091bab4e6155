package io.weir.policy;

/**
 * Statistics on the facts that nodes share, such as "this target is unhealthy".
 *
 * @param known facts stored
 * @param said facts sent
 * @param heard facts received
 * @param changed new facts received
 * @param exchanges syncs started
 * @param agreed syncs completed
 * @param ahead facts dated over a minute in the future
 * @param malformed invalid frames
 * @param otherVersion frames with an unsupported version
 * @param noRoom facts about unconfigured targets, dropped for lack of space
 * @param gossipLost messages dropped under overload; the next sync repairs the loss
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
