// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.setup;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Records what {@code weir setup} has changed on this host since the last {@code --undo}. Only the first change to each
 * file is recorded, so a single undo restores the original files even after several setup runs.
 *
 * <pre>
 * weir-setup 1
 * replaced keepalived/keepalived.conf keepalived.conf.old
 * created weir/keyring
 * program haproxy
 * </pre>
 */
final class SetupRecord {

    private static final String HEADER = "weir-setup 1";

    /**
     * Matches the files that {@code weir setup --undo} may change. The undo runs as root, so it must not trust
     * arbitrary paths in the setup record.
     */
    private static final String FILES =
            "(weir/weir\\.edn|weir/keyring|weir/addresses|keepalived/keepalived\\.conf|(?:bird/)?bird\\.conf|"
                    + NetworkdDropIns.PATHS + ")";

    private static final Pattern REPLACED = Pattern.compile("replaced " + FILES + " ([a-z.-]+\\.old(?:\\.[0-9]+)?)");
    private static final Pattern CREATED = Pattern.compile("created " + FILES);
    private static final Pattern PROGRAM = Pattern.compile("program (haproxy|nginx|keepalived)");

    private final Path etc;
    private final CommandServices services;
    private final Map<Path, Optional<Path>> backups = new LinkedHashMap<>();
    private Optional<String> program = Optional.empty();

    SetupRecord(Path etc, CommandServices services) {
        this.etc = etc;
        this.services = services;
        List<String> lines = SetupHost.readLines(file()).orElse(List.of(HEADER));
        if (lines.indexOf(HEADER) != 0) {
            throw parseError(1);
        }
        for (int i = 1; i < lines.size(); i++) {
            Matcher replaced = REPLACED.matcher(lines.get(i));
            Matcher created = CREATED.matcher(lines.get(i));
            Matcher programLine = PROGRAM.matcher(lines.get(i));
            if (replaced.matches()) {
                Path file = etc.resolve(replaced.group(1));
                backups.put(file, Optional.of(file.resolveSibling(replaced.group(2))));
            } else if (created.matches()) {
                backups.put(etc.resolve(created.group(1)), Optional.empty());
            } else if (programLine.matches()) {
                program = Optional.of(programLine.group(1));
            } else {
                throw parseError(i + 1);
            }
        }
    }

    private CommandFailure parseError(int line) {
        return CommandFailure.failed(
                file() + ":" + line + ": this version of Weir cannot read that line, so nothing was changed:"
                        + " remove the file, and restore the copies that end with .old by hand if you want to go back");
    }

    Path file() {
        return etc.resolve("weir/setup-record");
    }

    /** Maps each file that setup wrote to the path of its backup, or to empty if the file was new. */
    Map<Path, Optional<Path>> backups() {
        return new LinkedHashMap<>(backups);
    }

    /** The load balancer that Weir has replaced, such as haproxy. */
    Optional<String> program() {
        return program;
    }

    void add(Path file, Optional<Path> backup, Optional<String> replacedProgram) {
        backups.putIfAbsent(file, backup);
        program = program.or(() -> replacedProgram);
        save();
    }

    void remove(Path file) {
        backups.remove(file);
        save();
    }

    private void save() {
        StringBuilder text = new StringBuilder(HEADER + "\n");
        backups.forEach((file, backup) -> text.append(backup.isPresent() ? "replaced " : "created ")
                .append(etc.relativize(file))
                .append(backup.map(path -> " " + path.getFileName()).orElse(""))
                .append('\n'));
        program.ifPresent(name -> text.append("program ").append(name).append('\n'));
        services.writeRecord(file(), text.toString());
    }
}
