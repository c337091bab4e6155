package io.weir.linux.files;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The users who are trusted to control the paths that Weir reads and writes. They are root, the user that runs Weir,
 * and the user who invoked sudo (whose home directory may hold the configuration and logs).
 */
public record Trust(int uid, Set<Integer> users, Set<Integer> groups) {

    /** Weir trusts system groups (ids below this value), because they own directories such as /var/log. */
    private static final int FIRST_LOGIN_GROUP = 1000;

    /** The group "users" is not trusted, because on some distributions it contains all login users. */
    private static final int USERS_GROUP = 100;

    static final Trust CURRENT = ofThisProcess();

    /** @param status lines of /proc/PID/status (proc(5)) */
    static Trust of(List<String> status, Map<String, String> environment) {
        int user = id(status, "Uid:");
        Set<Integer> users = new HashSet<>(List.of(0, user));
        Set<Integer> groups = new HashSet<>(List.of(0, id(status, "Gid:")));
        if (user == 0) {
            parseId(environment, "SUDO_UID").forEach(users::add);
            parseId(environment, "SUDO_GID").forEach(groups::add);
        }
        return new Trust(user, Set.copyOf(users), Set.copyOf(groups));
    }

    /** Returns the effective id (the second number) from the "Uid:" or "Gid:" line of /proc/PID/status. */
    private static int id(List<String> status, String name) {
        return status.stream()
                .filter(line -> line.startsWith(name))
                .map(line -> Integer.parseUnsignedInt(line.split("\\s+")[2]))
                .findFirst()
                .orElseThrow();
    }

    private static Stream<Integer> parseId(Map<String, String> environment, String name) {
        return Stream.of(environment.getOrDefault(name, ""))
                .filter(text -> text.matches("[0-9]{1,9}"))
                .map(Integer::valueOf);
    }

    private static Trust ofThisProcess() {
        try {
            return of(Files.readAllLines(Path.of("/proc/self/status")), System.getenv());
        } catch (IOException e) {
            return new Trust(0, Set.of(0), Set.of(0));
        }
    }

    /** Whether the Weir service runs as this user. Checks the owner of /run/weir, which only root can set. */
    static boolean isServiceUser(int user) throws IOException {
        return Entry.of(OwnFiles.RUN_DIR)
                .filter(entry -> entry.isDirectory() && entry.user() == user)
                .isPresent();
    }

    /** Whether a process exists and runs as a trusted user. The process name is ignored, as anyone can fake it. */
    public static boolean isTrustedProcess(long pid) {
        try {
            int user = id(Files.readAllLines(Path.of("/proc", Long.toString(pid), "status")), "Uid:");
            return CURRENT.hasUser(user) || isServiceUser(user);
        } catch (IOException ended) {
            return false;
        }
    }

    boolean hasUser(int user) {
        return users.contains(user);
    }

    boolean hasGroup(int group) {
        return groups.contains(group) || group < FIRST_LOGIN_GROUP && group != USERS_GROUP;
    }
}
