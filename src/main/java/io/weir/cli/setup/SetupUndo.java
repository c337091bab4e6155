// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.setup;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.model.Desired;
import io.weir.model.Settings;
import io.weir.node.state.StateFiles;
import io.weir.node.vip.KeepalivedFile;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Implements {@code weir setup --undo}, which restores the files and services that setup changed. It stops keepalived
 * and BIRD first, so that a peer takes over the VIPs.
 */
public final class SetupUndo {

    private final Path etc;
    private final CommandServices services;
    private final SetupRecord record;
    private final List<Path> staleState;
    private final List<String> preCommands = new ArrayList<>();
    private final List<String> postCommands = new ArrayList<>();

    public SetupUndo(Path etc, CommandServices services) {
        this.etc = etc;
        this.services = services;
        this.record = new SetupRecord(etc, services);
        if (!Files.exists(record.file())) {
            throw CommandFailure.failed("nothing to undo, because " + record.file() + " does not exist."
                    + " Earlier versions of weir setup kept only copies that end with .old: restore those by hand");
        }
        record.backups().forEach((file, backup) -> {
            if (backup.isPresent() && !Files.exists(backup.get())) {
                throw CommandFailure.failed("nothing was changed, because " + backup.get()
                        + " is missing: put the earlier " + file + " there, or remove its line from " + record.file());
            }
        });
        this.staleState = findStaleState();
        planCommands();
    }

    /**
     * Finds the state files that the restored configuration will not need. If that configuration cannot be loaded,
     * assumes that it needs the stored revisions and proxy state.
     */
    private List<Path> findStaleState() {
        Path file = etc.resolve("weir/weir.edn");
        Optional<Desired> restored =
                original(file).map(this::load).orElseGet(() -> Optional.of(new Desired(List.of(), Settings.DEFAULT)));
        StateFiles files = services.stateFiles(
                load(file).map(Desired::settings).orElse(Settings.DEFAULT).pinPath());
        List<Path> stale = new ArrayList<>();
        restored.filter(desired -> !desired.settings().revisions()).ifPresent(desired -> {
            stale.addAll(files.revisions());
            if (desired.proxies().isEmpty()) {
                stale.addAll(files.services());
            }
        });
        // If keepalived.conf is restored, discard the stored VRRP roles. keepalived reports new roles when it starts.
        if (record.backups().containsKey(configOf("keepalived"))) {
            stale.add(files.roles());
        }
        return stale;
    }

    private Optional<Desired> load(Path file) {
        try {
            return Optional.of(services.load(file).desired());
        } catch (CommandFailure invalid) {
            return Optional.empty();
        }
    }

    private List<Path> existingStaleState() {
        return staleState.stream()
                .filter(file -> Files.exists(file, LinkOption.NOFOLLOW_LINKS))
                .toList();
    }

    private void planCommands() {
        List<String> daemons = Stream.of("keepalived", "bird")
                .filter(daemon -> record.backups().containsKey(configOf(daemon)))
                .toList();
        daemons.forEach(daemon -> preCommands.add("systemctl stop " + daemon));
        if (record.program().isPresent()
                || original(etc.resolve("weir/weir.edn")).isEmpty()) {
            preCommands.add("systemctl disable --now weir");
            preCommands.add("weir detach --force");
        } else {
            preCommands.add("systemctl stop weir"); // the data path keeps forwarding
            postCommands.add("systemctl restart weir");
        }
        Path addresses = AddressFile.path(etc);
        List<String> kept = original(addresses).map(AddressFile::read).orElse(List.of());
        // Use "ip address flush", because "ip address delete" would fail for an address that was never added.
        AddressFile.read(addresses).stream()
                .filter(address -> !kept.contains(address))
                .forEach(address -> preCommands.add("ip address flush to " + address));
        if (record.backups().containsKey(addresses)
                && record.backups().keySet().stream().anyMatch(NetworkdDropIns::isDropIn)) {
            postCommands.addFirst("networkctl reload"); // otherwise networkd would add the addresses again
        }
        record.program().ifPresent(program -> postCommands.add("systemctl enable --now " + program));
        daemons.stream()
                .filter(daemon -> original(configOf(daemon)).isPresent())
                .forEach(daemon -> postCommands.add("systemctl start " + daemon));
    }

    private Path configOf(String daemon) {
        return daemon.equals("bird") ? SetupHost.birdFile(etc) : etc.resolve("keepalived/keepalived.conf");
    }

    /** Returns the path that holds the file's content from before setup. Empty if setup created the file. */
    private Optional<Path> original(Path file) {
        return record.backups().getOrDefault(file, Optional.of(file));
    }

    public List<String> plan() {
        List<String> lines = new ArrayList<>();
        preCommands.forEach(command -> lines.add("  " + command));
        existingStaleState().forEach(file -> lines.add("  rename " + file + " to " + SetupHost.freeBackupPath(file)));
        record.backups()
                .forEach((file, backup) -> lines.add(backup.map(path -> "  restore " + file + " from " + path)
                        .orElse("  remove " + file)));
        postCommands.forEach(command -> lines.add("  " + command));
        lines.add(
                "Connections through this host end, unless a peer with Weir takes them over. The current files are kept with the suffix .old, or .old.2 and so on.");
        record.program()
                .ifPresent(program -> lines.add(
                        "Services and VIPs that were added in Weir end too, unless you have added them to the files of "
                                + program + "."));
        if (record.program().equals(Optional.of("nginx"))) {
            lines.add("If you took the stream block out of nginx's file, put it back, then: systemctl reload nginx");
        }
        Path keepalived = configOf("keepalived");
        // The operator's own keepalived.conf stays in place, so this host could still become VRRP master.
        if (!record.backups().containsKey(keepalived) && tracksWeir(keepalived)) {
            lines.add("warning: setup did not write " + keepalived
                    + ", so this host can still take the VIPs after the undo."
                    + " Unless the restored configuration serves them, run: systemctl disable --now keepalived");
        }
        return lines;
    }

    private static boolean tracksWeir(Path keepalived) {
        try {
            return new KeepalivedFile(keepalived).tracksReadiness();
        } catch (UncheckedIOException unreadable) {
            return false; // a missing or invalid file must not prevent the undo
        }
    }

    /**
     * Undoes the setup, continuing even if a command fails.
     *
     * @param runsCommands if false, only the configuration files are restored
     */
    public void run(boolean runsCommands, PrintWriter out) {
        List<String> failures = new ArrayList<>();
        if (runsCommands) {
            preCommands.forEach(
                    command -> services.run(List.of(command.split(" "))).ifPresent(failures::add));
            // Saved state could override the configuration of a later setup, so move the state files aside.
            for (Path file : existingStaleState()) {
                restore(file, Optional.empty());
                out.println("renamed " + file);
            }
        }
        record.backups().forEach((file, backup) -> {
            restore(file, backup);
            record.remove(file);
            out.println((backup.isPresent() ? "restored " : "removed ") + file);
        });
        if (runsCommands) {
            postCommands.forEach(
                    command -> services.run(List.of(command.split(" "))).ifPresent(failures::add));
        } else {
            out.println("No command was run and no stored state was renamed, because --etc is not /etc.");
        }
        if (!record.file().toFile().delete()) {
            failures.add("cannot remove " + record.file() + ": remove it by hand");
        }
        if (!failures.isEmpty()) {
            failures.addFirst("the files are restored, but this failed and must be done by hand:");
            throw new CommandFailure(ExitCode.FAILED, failures);
        }
    }

    /**
     * Restores a file by renaming its backup. This code runs as root, so copying the backup would risk a symlink
     * attack.
     */
    private static void restore(Path file, Optional<Path> backup) {
        try {
            if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
                Files.move(file, SetupHost.freeBackupPath(file), StandardCopyOption.ATOMIC_MOVE);
            }
            if (backup.isPresent()) {
                Files.move(backup.get(), file, StandardCopyOption.ATOMIC_MOVE);
            }
        } catch (IOException e) {
            throw CommandFailure.failed(
                    "cannot restore " + file + " (" + e.getMessage()
                            + "), and services may be stopped: run the command again as root",
                    e);
        }
    }
}
