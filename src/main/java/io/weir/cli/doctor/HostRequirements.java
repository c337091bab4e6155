package io.weir.cli.doctor;

import io.weir.admin.server.AdminServer;
import io.weir.cluster.Membership;
import io.weir.dataplane.TrialLoad;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.engine.DataplaneException;
import io.weir.linux.bpf.Pins;
import io.weir.linux.files.OwnFiles;
import io.weir.linux.files.UntrustedFileException;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.AdminApi;
import io.weir.model.Cluster;
import io.weir.model.ControlPlane;
import io.weir.model.Desired;
import io.weir.model.Settings;
import io.weir.model.UnusableFileException;
import io.weir.node.host.Finding;
import io.weir.node.host.HostListeners;
import io.weir.node.host.HostProblems;
import io.weir.node.host.ListeningAddress;
import io.weir.node.peers.ClusterService;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Checks whether this host has what a configuration needs: interfaces, addresses, a BPF file system and readable key
 * files. Also looks for host settings that block traffic. Changes nothing.
 */
public final class HostRequirements {

    private HostRequirements() {}

    public static List<String> missing(Desired desired) {
        return Finding.texts(examine(desired, true));
    }

    static List<Finding> examine(Desired desired, boolean checksKeys) {
        Settings settings = desired.settings();
        List<String> replyInterfaces = settings.replyInterfaces().orElse(List.of());
        List<String> missing = new ArrayList<>();
        Stream.concat(listeningInterfaces(desired), replyInterfaces.stream())
                .distinct()
                .filter(name -> NetworkInterfaces.index(name).isEmpty())
                .forEach(name -> missing.add("there is no interface " + name));
        missing.addAll(unusableLocations(settings));
        missing.addAll(untrustedPaths(settings));
        List<Finding> findings = new ArrayList<>(Finding.problems(missing));
        findings.addAll(HostProblems.beforeStart(desired));
        if (checksKeys) {
            findings.addAll(Finding.problems(keyErrors(settings.control())));
        }
        return findings;
    }

    static Stream<String> listeningInterfaces(Desired desired) {
        return desired.proxies().stream().flatMap(proxy -> proxy.listen().interfaces().stream());
    }

    /**
     * Reports an {@code :address-hook} that is not executable. Without this check, the mistake might go unnoticed until
     * a failover.
     */
    static List<Finding> addressHook(Settings settings) {
        return settings.addressHook().map(settings.commands()::get).stream()
                .map(command -> Path.of(command.getFirst()))
                .filter(program -> !Files.isRegularFile(program) || !Files.isExecutable(program))
                .map(program -> Finding.problem("the address hook " + program + " is missing or not executable, so the"
                        + " addresses cannot move to this host: install it, or correct its path in :commands"))
                .toList();
    }

    /**
     * Returns errors that would stop Weir from starting. Omits errors that depend on Weir's user or working directory.
     */
    public static List<String> startupErrors(Desired desired) {
        List<String> errors = new ArrayList<>(unusableLocations(desired.settings()));
        List<String> listening = listeningInterfaces(desired).distinct().toList();
        if (listening.stream().allMatch(name -> NetworkInterfaces.index(name).isEmpty())) {
            listening.forEach(name -> errors.add("there is no interface " + name));
        }
        ControlPlane control = desired.settings().control();
        if (ServiceChecks.keyFiles(control).allMatch(file -> file.isAbsolute() && Files.isReadable(file))) {
            errors.addAll(keyErrors(control));
        }
        return errors;
    }

    /** Tests whether the kernel accepts the BPF programs. Takes a second or two. */
    public static TrialLoad testLoad(Desired desired) {
        try {
            return TrialLoad.of(HostListeners.expand(desired), ObjectFiles.bundled());
        } catch (DataplaneException e) {
            String error = String.valueOf(e.getMessage()).lines().findFirst().orElse("");
            return new TrialLoad(
                    List.of(), List.of("cannot test whether the kernel accepts the BPF programs: " + error));
        }
    }

    private static List<String> unusableLocations(Settings settings) {
        List<String> missing = new ArrayList<>();
        if (!Pins.wouldBeInBpfFileSystem(settings.pinPath())) {
            missing.add("the pin path " + settings.pinPath()
                    + " is not in a BPF file system: mount one with 'mount -t bpf bpf /sys/fs/bpf'");
        }
        ListeningAddress.of(settings.control()).stream()
                .filter(listening -> !listening.isBindable())
                .forEach(foreign ->
                        missing.add(foreign.addressKey() + " of " + foreign.section() + " is " + foreign.address()
                                + ", which is not an address of this host: use one that 'ip address' lists"));
        Cluster cluster = settings.control().cluster();
        if (cluster.enabled()) {
            errorOf(IllegalStateException.class, () -> Membership.requireHost(cluster))
                    .ifPresentOrElse(
                            missing::add,
                            () -> missing.addAll(ListeningAddress.clusterPortConflicts(settings.control())));
        }
        return missing;
    }

    private static List<String> keyErrors(ControlPlane control) {
        List<String> errors = new ArrayList<>();
        if (control.adminApi().enabled()) {
            errors.addAll(AdminServer.fileErrors(control.adminApi()));
        }
        errorOf(IllegalStateException.class, () -> ClusterService.requireKeyring(control.cluster()))
                .ifPresent(errors::add);
        return errors;
    }

    /** Returns an error for each output file that other users could replace. Weir refuses to write such files. */
    private static List<String> untrustedPaths(Settings settings) {
        List<String> errors = new ArrayList<>();
        Stream.concat(Stream.of(settings.pinPath()), ServiceChecks.writtenFiles(settings.control(), _ -> true))
                .forEach(file -> {
                    try {
                        OwnFiles.requireSafe(file);
                    } catch (UntrustedFileException e) {
                        errors.add(String.valueOf(e.getMessage()));
                    } catch (IOException unreadable) {
                        // An unreadable directory is not an error, because unprivileged users may run this check.
                    }
                });
        return errors;
    }

    /** Finds key and certificate files that are readable but invalid. Maps each configuration key to its error. */
    public static Map<String, String> unusableFiles(Desired desired) {
        AdminApi admin = desired.settings().control().adminApi();
        Cluster cluster = desired.settings().control().cluster();
        Map<String, String> errors = new TreeMap<>();
        if (admin.enabled()) {
            boolean isFullKeyUnusable = errorOf(UnusableFileException.class, () -> AdminServer.requireFullKey(admin))
                    .isPresent();
            String key = isFullKeyUnusable ? "api-key-file" : "read-only-key-file";
            errorOf(UnusableFileException.class, () -> AdminServer.requireKeys(admin))
                    .ifPresent(error -> errors.put("settings.admin-api." + key, error));
            errorOf(UnusableFileException.class, () -> AdminServer.requireCertificate(admin))
                    .ifPresent(error -> errors.put("settings.admin-api.tls", error));
        }
        errorOf(UnusableFileException.class, () -> ClusterService.requireKeyring(cluster))
                .ifPresent(error -> errors.put("settings.cluster.keyring-file", error));
        return errors;
    }

    private static Optional<String> errorOf(Class<? extends IllegalStateException> type, Runnable check) {
        try {
            check.run();
            return Optional.empty();
        } catch (IllegalStateException e) {
            return Optional.of(e).filter(type::isInstance).map(error -> String.valueOf(error.getMessage()));
        }
    }
}
