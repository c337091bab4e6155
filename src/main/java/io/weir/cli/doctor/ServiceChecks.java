package io.weir.cli.doctor;

import static io.weir.node.host.Finding.good;
import static io.weir.node.host.Finding.warning;

import io.weir.cli.ProcessOutput;
import io.weir.model.AccessLog;
import io.weir.model.AdminApi;
import io.weir.model.ControlPlane;
import io.weir.model.Settings;
import io.weir.node.host.Finding;
import io.weir.node.host.ListeningAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Checks that the systemd service can start with a configuration, now and at the next boot. Checking the service user's
 * access to files requires root.
 */
public final class ServiceChecks {

    private final Commands commands;
    private final Map<String, String> properties = new HashMap<>();

    interface Commands {

        /** Returns a command's output; empty if it fails or is not installed. */
        Optional<String> run(String... args);
    }

    public ServiceChecks() {
        this(args -> ProcessOutput.ifSuccessful(new ProcessBuilder(args)));
    }

    ServiceChecks(Commands commands) {
        this.commands = commands;
    }

    public boolean usesConfig(Path file) {
        return List.of(property("weir", "ExecStart").split(" "))
                .contains(file.toAbsolutePath().normalize().toString());
    }

    public List<String> startupErrors(Path file, Settings settings) {
        Sandbox sandbox = sandbox();
        Optional<String> unreadable = sandbox.checkRead(file.toAbsolutePath().normalize());
        return Stream.concat(unreadable.stream(), startupErrors(sandbox, settings))
                .toList();
    }

    private static Stream<String> startupErrors(Sandbox sandbox, Settings settings) {
        // Skip the default pin path, because the systemd unit chowns it to the service's user before each start.
        Stream<Path> pins = Stream.of(settings.pinPath()).filter(path -> !path.equals(Settings.DEFAULT.pinPath()));
        return Stream.of(
                        keyFiles(settings.control()).map(sandbox::checkRead),
                        pins.map(sandbox::checkWritePermission),
                        ListeningAddress.of(settings.control()).stream().map(sandbox::checkListen))
                .flatMap(errors -> errors.flatMap(Optional::stream))
                .distinct();
    }

    /** Lists the configured files and ports that the systemd service cannot access. */
    public List<String> accessProblems(Settings settings) {
        if (property("weir", "ExecStart").isEmpty()) {
            return List.of();
        }
        Sandbox sandbox = sandbox();
        return Stream.concat(startupErrors(sandbox, settings), writeErrors(sandbox, settings.control()))
                .toList();
    }

    private static Stream<String> writeErrors(Sandbox sandbox, ControlPlane control) {
        // Check write access for keepalived's FIFO only if Weir has to create it. An existing FIFO works even in a
        // directory that Weir cannot write to.
        return writtenFiles(control, Files::notExists).flatMap(file -> sandbox.checkWrite(file).stream());
    }

    static Stream<Path> writtenFiles(ControlPlane control, Predicate<Path> fifoFilter) {
        Optional<Path> log =
                Optional.of(control.accessLog()).filter(AccessLog::enabled).map(AccessLog::path);
        return Stream.of(log, control.dnsCache(), control.vrrpNotifyFifo().filter(fifoFilter))
                .flatMap(Optional::stream);
    }

    private Sandbox sandbox() {
        return new Sandbox(name -> property("weir", name), commands);
    }

    public List<Finding> examine(Path file, Settings settings) {
        if (!usesConfig(file)) {
            return List.of();
        }
        ControlPlane control = settings.control();
        List<Finding> findings = new ArrayList<>(Finding.problems(startupErrors(file, settings)));
        writeErrors(sandbox(), control).forEach(line -> findings.add(warning(line)));
        warnIfDisabled("weir", "nothing is forwarded").ifPresent(findings::add);
        if (control.vrrpNotifyFifo().isPresent()) {
            warnIfDisabled("keepalived", "this host takes no VIP").ifPresent(findings::add);
        }
        if (settings.bgp().enabled()) {
            warnIfDisabled("bird", "no VIP is announced").ifPresent(findings::add);
            commands.run("id", "-nG", property("weir", "User"))
                    .filter(groups -> Stream.of(groups.strip().split(" ")).noneMatch(List.of("bird", "root")::contains))
                    .ifPresent(_ -> findings.add(warning("the service may not query BIRD's sessions:"
                            + " usermod -aG bird weir, then systemctl restart weir")));
        }
        return findings.isEmpty() ? List.of(good("the service can read its files, and starts at boot")) : findings;
    }

    private Optional<Finding> warnIfDisabled(String service, String consequence) {
        return property(service, "UnitFileState").equals("disabled")
                ? Optional.of(warning(service + " does not start at boot, so after a reboot " + consequence
                        + ": systemctl enable " + service))
                : Optional.empty();
    }

    static Stream<Path> keyFiles(ControlPlane control) {
        List<Path> files = new ArrayList<>();
        AdminApi admin = control.adminApi();
        if (admin.enabled()) {
            admin.apiKeyFile().ifPresent(files::add);
            admin.readOnlyKeyFile().ifPresent(files::add);
            admin.tls().ifPresent(tls -> files.addAll(List.of(tls.certificate(), tls.key())));
        }
        if (control.cluster().enabled()) {
            control.cluster().keyringFile().ifPresent(files::add);
        }
        return files.stream();
    }

    private String property(String service, String name) {
        String[] command = {"systemctl", "show", "--value", "--property", name, service + ".service"};
        return properties.computeIfAbsent(
                service + " " + name, _ -> commands.run(command).orElse("").strip());
    }
}
