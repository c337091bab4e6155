// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import java.io.IOException;
import java.nio.file.Files;

/**
 * A target list file that several nodes share. A test deletes the file after only one node has read it, so that the
 * nodes end up with different targets.
 */
record OptionalTargetFile(Lab lab, String target) {

    private static final String NAME = "differing.txt";

    void write() {
        lab.write(NAME, target + "\n");
    }

    void delete() throws IOException {
        Files.delete(lab.file(NAME));
    }

    /** Returns the configuration of a proxy that gets its targets from this file. */
    String proxy() {
        return """
                {:name "differing" :mode :full-nat :listen {:interfaces ["eth0"] :port 8003}
                 :default-target {:file "%s" :optional true :dns-refresh-seconds 5}}""".formatted(lab.file(NAME));
    }

    /** Whether the node reports that a peer has discovered different targets. */
    static boolean reportsDifference(Host node) {
        return new LabAdminClient(node)
                .get("status")
                .path("outages")
                .findValuesAsText("kind")
                .contains("targets_differ");
    }
}
