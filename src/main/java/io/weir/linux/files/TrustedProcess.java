package io.weir.linux.files;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Checks whether a trusted user owns a process. A process name proves nothing, because any user can choose it. */
public final class TrustedProcess {

    private TrustedProcess() {}

    /** Whether the process belongs to root, the current user or Weir's service user. False if it has exited. */
    public static boolean is(long pid) {
        try {
            int user = Trust.id(Files.readAllLines(Path.of("/proc", Long.toString(pid), "status")), "Uid:");
            return Trust.OF_THIS_PROCESS.has(user) || Trust.isServiceUser(user);
        } catch (IOException ended) {
            return false;
        }
    }
}
