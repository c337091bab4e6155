// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.testing.Run;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A directory with a compiled copy of Weir's source code, which a benchmark can run.
 *
 * @param name the heading of this checkout's column in a benchmark report
 */
record Checkout(Path root, String name) {

    static final Checkout WORKING_TREE =
            new Checkout(Path.of(System.getProperty("weir.root", ".")).toAbsolutePath(), "weir");

    /** Opens a Weir source tree. The checkout is named after its Git commit hash, if there is one. */
    static Checkout at(Path directory) {
        Path root = directory.toAbsolutePath();
        if (!Files.isRegularFile(root.resolve("weir")) || !Files.isExecutable(root.resolve("weir"))) {
            throw new Options.UsageException(directory + " is not a checkout of Weir");
        }
        // If the directory has no .git, do not run git: it would report the commit of an enclosing repository.
        if (!Files.exists(root.resolve(".git"))) {
            return new Checkout(root, "the other");
        }
        String commit = Run.command("git", "--git-dir=" + root.resolve(".git"), "rev-parse", "--short=8", "HEAD");
        return new Checkout(root, commit.strip());
    }

    Path launcher() {
        return root.resolve("weir");
    }

    /** Returns a shell command that runs the {@code weir} script of this source tree. */
    String command(String arguments) {
        return "'" + launcher() + "' " + arguments;
    }

    /** Runs this source tree's {@code weir detach} in a network namespace, to remove the BPF programs and pins. */
    void detach(Path namespace, Path pins) {
        Run.status("nsenter", "--net=" + namespace, launcher().toString(), "detach", "--pin-path", pins.toString());
    }
}
