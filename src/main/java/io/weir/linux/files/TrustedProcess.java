package io.weir.linux.files;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Tells processes that Weir believes from those that only have the right name or place. */
public final class TrustedProcess {

    private TrustedProcess() {}

    /** Whether root, this user or the service's user runs a process. False if it has ended. */
    public static boolean is(long pid) {
        try {
            int user = Trust.id(Files.readAllLines(Path.of("/proc", Long.toString(pid), "status")), "Uid:");
            return Trust.OF_THIS_PROCESS.has(user) || Trust.isServiceUser(user);
        } catch (IOException ended) {
            return false;
        }
    }
}
