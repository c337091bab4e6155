// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import java.util.Locale;

/** Why a connection could not be established. The order matches {@code enum failure_kind} in the BPF code. */
public enum Failure {
    REFUSED("the target refused the connection: nothing listens on its port, or its firewall rejects it"),
    UNANSWERED("no reply: the target is down, or its firewall drops the connection"),
    INCOMPLETE(
            "the target replied, but the client did not complete the handshake: the reply does not reach the client, or its address is spoofed"),
    DENIED("a rule such as :allow, :deny or :when-no-name denies the client"),
    LIMITED("a rate limit, :max-connections or a full flow table refused the connection"),
    NO_TARGET("no target is available: all are drained, unhealthy, of another address family, or without a route"),
    NO_PORT("the source ports towards the target are used up: add an address to :source-addresses");

    private final String meaning;

    Failure(String meaning) {
        this.meaning = meaning;
    }

    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }

    public String meaning() {
        return meaning;
    }
}
