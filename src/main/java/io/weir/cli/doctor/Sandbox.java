package io.weir.cli.doctor;

import io.weir.linux.KernelFile;
import io.weir.linux.files.OwnFiles;
import io.weir.node.host.ListeningAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * Checks whether the restrictions in Weir's systemd unit (systemd.exec(5)) keep Weir from using a file or a port. Each
 * check returns a message only if the problem is certain.
 */
final class Sandbox {

    private static final Path CREDENTIALS = Path.of("/run/credentials");
    private static final String TCP_LISTEN = "0A";

    private final UnaryOperator<String> properties;
    private final ServiceChecks.Commands commands;
    private final String user;

    /** Whether we can test file access as the service's user, which requires root. */
    private final boolean canSwitchUser;

    /** @param properties returns the value of a systemd unit property */
    Sandbox(UnaryOperator<String> properties, ServiceChecks.Commands commands) {
        this.properties = properties;
        this.commands = commands;
        this.user = properties.apply("User");
        this.canSwitchUser = !user.isEmpty() && hasAccess(user, "-r", Path.of("/"));
    }

    Optional<String> checkRead(Path path) {
        Path file = resolve(path);
        if (isProvided(file)) {
            return Optional.empty();
        }
        if (Files.notExists(file)) {
            return Optional.of("the service cannot find " + file + ": create it, or correct its path");
        }
        String denied = "the service's user " + user + " may not read " + file + ": chgrp " + user + " " + file
                + " && chmod g+r " + file + ", and give that user access to the parent directories";
        return hiddenBy(file)
                .map(setting ->
                        "the service does not see " + file + " (" + setting + " in its unit): move it to /etc/weir")
                .or(() -> isDenied("-r", file) ? Optional.of(denied) : Optional.empty());
    }

    Optional<String> checkWrite(Path path) {
        Path file = resolve(path);
        if (isProvided(file) || isInOwnDirectory(OwnFiles.realPath(file))) {
            return Optional.empty(); // systemd sets up these paths for the service
        }
        return hiddenBy(file)
                .or(() -> Optional.of("ProtectSystem").filter(_ -> isReadOnly(OwnFiles.realPath(file))))
                .map(setting -> "the service cannot write " + file + " (" + setting + " in its unit): choose a place in"
                        + " /var/log/weir or /var/lib/weir, or add ReadWritePaths= with 'systemctl edit weir'")
                .or(() -> checkWritePermission(OwnFiles.nearestExisting(file)));
    }

    Optional<String> checkWritePermission(Path path) {
        return Optional.of("the service's user " + user + " may not write to " + path
                        + ": make that user its owner, or choose another path")
                .filter(_ -> Files.exists(path) && isDenied("-w", path));
    }

    Optional<String> checkListen(ListeningAddress address) {
        if (user.isEmpty() || !address.isBindable()) {
            return Optional.empty();
        }
        String port = address.portKey() + " " + address.port() + " of " + address.section();
        String sysctl = KernelFile.text("/proc/sys/net/ipv4/ip_unprivileged_port_start");
        int minPort = sysctl.isEmpty() ? 0 : Integer.parseInt(sysctl);
        if (address.port() < minPort
                && !user.equals("root")
                && !properties.apply("AmbientCapabilities").contains("cap_net_bind_service")) {
            return Optional.of("the service's user " + user + " may not listen on " + port + ": use port " + minPort
                    + " or higher");
        }
        List<String> listeners = listeningUserIds(address.port());
        return Optional.of("another program listens on " + port + ": use another port; 'ss -ltnp' names the program")
                .filter(_ -> !listeners.isEmpty() && !listeners.contains(properties.apply("UID")) && !address.isFree());
    }

    /** Returns the UIDs that own listening TCP sockets on this port. proc_net(5) describes the file format. */
    private static List<String> listeningUserIds(int port) {
        String suffix = String.format(Locale.ROOT, ":%04X", port);
        return Stream.of("/proc/net/tcp", "/proc/net/tcp6")
                .flatMap(table -> KernelFile.lines(table).stream())
                .map(line -> line.strip().split(" +"))
                .filter(columns -> columns[1].endsWith(suffix) && columns[3].equals(TCP_LISTEN))
                .map(columns -> columns[7])
                .toList();
    }

    private Path resolve(Path file) {
        if (file.isAbsolute()) {
            return file;
        }
        Path directory = paths("WorkingDirectory").findFirst().orElse(Path.of("/"));
        return directory.resolve(file).normalize();
    }

    /** Whether systemd provides the path, as a credential or a bind mount that only the service can see. */
    private boolean isProvided(Path file) {
        return file.startsWith(CREDENTIALS)
                || Stream.concat(paths("BindPaths"), paths("BindReadOnlyPaths")).anyMatch(file::startsWith);
    }

    private Optional<String> hiddenBy(Path file) {
        if (isBelow(file, "/home", "/root", "/run/user")
                && List.of("yes", "tmpfs").contains(properties.apply("ProtectHome"))) {
            return Optional.of("ProtectHome");
        }
        boolean isPrivate = isBelow(file, "/tmp", "/var/tmp")
                && properties.apply("PrivateTmp").equals("yes");
        return isPrivate ? Optional.of("PrivateTmp") : Optional.empty();
    }

    private boolean isReadOnly(Path file) {
        return properties.apply("ProtectSystem").equals("strict")
                && !isBelow(file, "/dev", "/proc", "/sys")
                && paths("ReadWritePaths").map(OwnFiles::realPath).noneMatch(file::startsWith);
    }

    private boolean isInOwnDirectory(Path file) {
        return isIn(file, "/run", "RuntimeDirectory")
                || isIn(file, "/var/lib", "StateDirectory")
                || isIn(file, "/var/log", "LogsDirectory");
    }

    private boolean isIn(Path file, String parent, String property) {
        return values(property)
                .anyMatch(name ->
                        file.startsWith(OwnFiles.realPath(Path.of(parent).resolve(name))));
    }

    private Stream<Path> paths(String property) {
        return values(property)
                .map(word -> word.replaceFirst("^[-+!]+", ""))
                .map(Path::of)
                .filter(Path::isAbsolute);
    }

    private Stream<String> values(String property) {
        return Stream.of(properties.apply(property).split("[ :]")).filter(word -> !word.isEmpty());
    }

    private static boolean isBelow(Path file, String... directories) {
        Path real = OwnFiles.realPath(file);
        return Stream.of(directories).anyMatch(directory -> file.startsWith(directory) || real.startsWith(directory));
    }

    /** Runs test(1) as the service's user, so that the result reflects ACLs, groups and parent directories. */
    private boolean isDenied(String access, Path file) {
        return canSwitchUser
                && !hasAccess(user, access, file)
                && Stream.concat(values("Group"), values("SupplementaryGroups"))
                        .noneMatch(group -> hasAccess(group, access, file));
    }

    private boolean hasAccess(String group, String access, Path file) {
        return commands.run(
                        "setpriv", "--reuid", user, "--regid", group, "--init-groups", "test", access, file.toString())
                .isPresent();
    }
}
