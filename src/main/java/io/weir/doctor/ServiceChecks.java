package io.weir.doctor;

import static io.weir.cli.Finding.good;
import static io.weir.cli.Finding.problem;
import static io.weir.cli.Finding.warning;

import io.weir.cli.Finding;
import io.weir.model.AdminApi;
import io.weir.model.Cluster;
import io.weir.model.ControlPlane;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Whether systemd's service can start with a configuration, now and at the next boot. It takes root to find that out. */
public final class ServiceChecks {

    private final Commands commands;

    interface Commands {

        /** What a command prints; empty if it fails, or is not there. */
        Optional<String> run(String... words);
    }

    public ServiceChecks() {
        this(ServiceChecks::run);
    }

    ServiceChecks(Commands commands) {
        this.commands = commands;
    }

    /** Finds nothing if no service runs this file. */
    public List<Finding> examine(Path file, ControlPlane control) {
        String path = file.toAbsolutePath().normalize().toString();
        if (!List.of(property("weir", "ExecStart").split(" ")).contains(path)) {
            return List.of();
        }
        List<Finding> findings =
                new ArrayList<>(unreadable(Stream.concat(Stream.of(Path.of(path)), keyFiles(control))));
        notAtBoot("weir", "nothing is forwarded").ifPresent(findings::add);
        control.vrrpNotifyFifo()
                .flatMap(_ -> notAtBoot("keepalived", "this host takes no VIP"))
                .ifPresent(findings::add);
        return findings.isEmpty() ? List.of(good("the service can read its files, and starts at boot")) : findings;
    }

    private Optional<Finding> notAtBoot(String service, String consequence) {
        return property(service, "UnitFileState").equals("disabled")
                ? Optional.of(warning(service + " does not start at boot, so after the next one " + consequence
                        + ": systemctl enable " + service))
                : Optional.empty();
    }

    /** The kernel is asked as that user, since directories, groups and access lists all have a say. */
    private List<Finding> unreadable(Stream<Path> files) {
        String user = property("weir", "User");
        if (user.isEmpty() || !mayRead(user, Path.of("/"))) { // root; or there is no way to ask
            return List.of();
        }
        return files.filter(file -> file.isAbsolute() && Files.exists(file) && !mayRead(user, file))
                .map(file -> problem("the service's user " + user + " may not read " + file
                        + ", so its next start or reload fails: chgrp " + user + " " + file + " && chmod g+r " + file
                        + ", and let it enter the directories above"))
                .toList();
    }

    private boolean mayRead(String user, Path file) {
        return commands.run("setpriv", "--reuid", user, "--regid", user, "--init-groups", "test", "-r", file.toString())
                .isPresent();
    }

    private static Stream<Path> keyFiles(ControlPlane control) {
        return Stream.of(
                        Stream.of(control.adminApi()).filter(AdminApi::enabled).flatMap(ServiceChecks::keyFiles),
                        Stream.of(control.cluster())
                                .filter(Cluster::enabled)
                                .flatMap(cluster -> cluster.keyringFile().stream()))
                .flatMap(files -> files);
    }

    private static Stream<Path> keyFiles(AdminApi admin) {
        return Stream.of(
                        admin.apiKeyFile(),
                        admin.readOnlyKeyFile(),
                        admin.tls().map(AdminApi.Tls::certificate),
                        admin.tls().map(AdminApi.Tls::key))
                .flatMap(Optional::stream);
    }

    private String property(String service, String name) {
        return commands.run("systemctl", "show", "--value", "--property", name, service + ".service")
                .orElse("")
                .strip();
    }

    private static Optional<String> run(String... words) {
        try {
            Process process = new ProcessBuilder(words)
                    .redirectError(ProcessBuilder.Redirect.DISCARD)
                    .start();
            String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            return process.onExit().join().exitValue() == 0 ? Optional.of(said) : Optional.empty();
        } catch (IOException absent) {
            return Optional.empty();
        }
    }
}
