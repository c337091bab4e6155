package io.weir.node.reload;

import io.weir.admin.HiddenSecrets;
import io.weir.config.Changes;
import io.weir.config.ConfigFile;
import io.weir.config.ConfigParts;
import io.weir.config.edn.Secrets;
import io.weir.model.Change;
import io.weir.model.Desired;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** A running node's configuration, as seen by another process. Secrets may be replaced by a placeholder. */
public record RunningConfig(Desired desired, boolean showsSecrets) {

    /** Stands in for the secrets that the admin API hides, so that the configuration can still be parsed. */
    private static final String PLACEHOLDER = "not-shown-by-the-admin-api";

    public static RunningConfig fromAdminApi(Map<?, ?> tree) {
        Object completed = HiddenSecrets.fillIn(tree, _ -> Optional.of(PLACEHOLDER));
        return new RunningConfig(ConfigParts.file(completed).desired(), false);
    }

    public static RunningConfig fromRecord(Path pinPath) {
        return new RunningConfig(ConfigFile.loadWritten(ReloadRecord.configuration(ReloadRecord.of(pinPath))), true);
    }

    public List<Change> changesTo(Desired next) {
        // The running configuration may have redacted command arguments. Do not count that as a change.
        Map<String, List<String>> commands = new LinkedHashMap<>(next.settings().commands());
        commands.replaceAll((name, argv) -> {
            List<String> hidden = Secrets.withoutArguments(argv);
            return hidden.equals(desired.settings().commands().get(name)) ? hidden : argv;
        });
        Desired comparable = new Desired(next.proxies(), next.settings().withCommands(commands));
        return Changes.between(desired, showsSecrets ? next : comparable).stream()
                .filter(change -> showsSecrets || !Secrets.PATHS.contains(change.path()))
                .toList();
    }
}
