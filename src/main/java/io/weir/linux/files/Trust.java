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
 * The users who may control the paths that Weir reads and writes: root, the user that runs Weir, and the user who
 * invoked sudo, who may keep the configuration and logs in a home directory.
 */
record Trust(int self, Set<Integer> users, Set<Integer> groups) {

    /**
     * Lower group ids belong to the system, and distributions assign directories to them, such as /var/log to syslog on
     * Ubuntu. Login users are in groups from this id on, and in {@link #USERS_GROUP}.
     */
    private static final int FIRST_LOGIN_GROUP = 1000;

    /** The group "users", which on some distributions contains all login users. */
    private static final int USERS_GROUP = 100;

    static final Trust OF_THIS_PROCESS = ofThisProcess();

    /** @param status lines of /proc/PID/status (proc(5)) */
    static Trust of(List<String> status, Map<String, String> environment) {
        int user = id(status, "Uid:");
        Set<Integer> users = new HashSet<>(List.of(0, user));
        Set<Integer> groups = new HashSet<>(List.of(0, id(status, "Gid:")));
        if (user == 0) {
            number(environment, "SUDO_UID").forEach(users::add);
            number(environment, "SUDO_GID").forEach(groups::add);
        }
        return new Trust(user, Set.copyOf(users), Set.copyOf(groups));
    }

    /** The effective id. The line has the real, effective, saved and file system id. */
    static int id(List<String> status, String name) {
        return status.stream()
                .filter(line -> line.startsWith(name))
                .map(line -> Integer.parseUnsignedInt(line.split("\\s+")[2]))
                .findFirst()
                .orElseThrow();
    }

    private static Stream<Integer> number(Map<String, String> environment, String name) {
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

    /**
     * Whether the user runs Weir as a service, which is true of the owner of /run/weir: only root can assign that
     * directory. A command that root runs trusts this user, and must not create files that lock the service out.
     */
    static boolean isServiceUser(int user) throws IOException {
        return Entry.of(OwnFiles.RUN)
                .filter(entry -> entry.isDirectory() && entry.user() == user)
                .isPresent();
    }

    boolean has(int user) {
        return users.contains(user);
    }

    boolean hasGroup(int group) {
        return groups.contains(group) || group < FIRST_LOGIN_GROUP && group != USERS_GROUP;
    }
}
