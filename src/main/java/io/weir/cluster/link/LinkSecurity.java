package io.weir.cluster.link;

/**
 * The security requirements for connections between the nodes of a cluster.
 *
 * @param keyring the cluster's keys. Without keys, connections are not encrypted
 * @param requireForwardSecrecy whether to refuse peers whose protocol version lacks forward secrecy
 */
public record LinkSecurity(Keyring keyring, boolean requireForwardSecrecy) {

    /** Whether an established session still meets these requirements and may stay open. */
    boolean allows(Session session) {
        boolean hasKey = session.key() == 0 || keyring.byId(session.key()).isPresent();
        return hasKey && (session.forwardSecret() || !requireForwardSecrecy);
    }

    boolean isSameAs(LinkSecurity other) {
        return requireForwardSecrecy == other.requireForwardSecrecy && keyring.hasSameKeys(other.keyring);
    }
}
