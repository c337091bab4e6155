package io.weir.cli.doctor;

import static io.weir.node.host.Finding.good;
import static io.weir.node.host.Finding.warning;

import io.weir.node.host.Finding;

/**
 * Something that can run out.
 *
 * @param what in the plural
 */
record Limit(String what, long used, long most, String remedy) {

    private static final int NEAR_PERCENT = 90;

    Finding finding() {
        String text = used + " of " + most + " " + what + (used == 1 ? " is" : " are") + " in use";
        return 100 * used >= NEAR_PERCENT * most ? warning(text + ": " + remedy) : good(text);
    }
}
