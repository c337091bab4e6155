package io.weir.cluster.link;

/** The security requirements for connections between nodes. With an empty keyring, they are not encrypted. */
public record LinkSecurity(Keyring keyring, boolean requireForwardSecrecy) {

    boolean allows(Session session) {
        return hasKeyOf(session) && (session.forwardSecret() || !requireForwardSecrecy);
    }

    /** Whether the keyring has the session's key. Always true for an unencrypted session (key id 0). */
    boolean hasKeyOf(Session session) {
        return session.keyId() == 0 || keyring.byId(session.keyId()).isPresent();
    }

    boolean isSameAs(LinkSecurity other) {
        return requireForwardSecrecy == other.requireForwardSecrecy
                && keyring.ids().equals(other.keyring.ids());
    }
}
