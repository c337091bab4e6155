// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.testing.Run;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A built source tree of Weir.
 *
 * @param name the name of the tree's column in a report
 */
record Checkout(Path root, String name) {

    static final Checkout OWN =
            new Checkout(Path.of(System.getProperty("weir.root", ".")).toAbsolutePath(), "weir");

    /** Returns the checkout in this directory. If it is a Git repository, it is named after its current commit. */
    static Checkout at(Path directory) {
        Path root = directory.toAbsolutePath();
        if (!Files.isRegularFile(root.resolve("weir")) || !Files.isExecutable(root.resolve("weir"))) {
            throw new Options.Usage(directory + " is not a checkout of Weir");
        }
        // Without this check, git would report the commit of a repository in a parent directory.
        if (!Files.exists(root.resolve(".git"))) {
            return new Checkout(root, "the other");
        }
        String commit = Run.command("git", "--git-dir=" + root.resolve(".git"), "rev-parse", "--short=8", "HEAD");
        return new Checkout(root, commit.strip());
    }

    Path launcher() {
        return root.resolve("weir");
    }

    /** Returns a shell command that runs this tree's launcher. */
    String command(String arguments) {
        return "'" + launcher() + "' " + arguments;
    }

    /** Detaches the data path that this tree's program left in a network namespace, and removes its pins. */
    void detach(Path namespace, Path pins) {
        Run.status("nsenter", "--net=" + namespace, launcher().toString(), "detach", "--pin-path", pins.toString());
    }
}
