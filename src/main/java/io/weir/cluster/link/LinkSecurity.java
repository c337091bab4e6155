package io.weir.cluster.link;

/** The security requirements for connections between nodes. With an empty keyring, they are not encrypted. */
public record LinkSecurity(Keyring keyring, boolean requireForwardSecrecy) {

    /** Whether an established session still meets these requirements and may stay open. */
    boolean allows(Session session) {
        boolean hasKey = session.key() == 0 || keyring.byId(session.key()).isPresent();
        return hasKey && (session.forwardSecret() || !requireForwardSecrecy);
    }

    boolean isSameAs(LinkSecurity other) {
        return requireForwardSecrecy == other.requireForwardSecrecy
                && keyring.names().equals(other.keyring.names());
    }
}
