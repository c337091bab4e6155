package io.weir.cluster.link;

import java.io.IOException;

/** One of the two nodes does not need the connection. This is not an error. */
final class DeclinedLinkException extends IOException {

    private static final long serialVersionUID = 1;

    DeclinedLinkException(String why) {
        super(why);
    }
}
