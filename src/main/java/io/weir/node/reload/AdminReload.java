package io.weir.node.reload;

import io.weir.admin.ConfigCodec;
import io.weir.admin.HiddenSecrets;
import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.config.ConfigException;
import io.weir.config.ConfigParts;
import io.weir.config.FilePaths;
import io.weir.config.SharedText;
import io.weir.engine.DataplaneException;
import io.weir.model.Change;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.Target;
import io.weir.node.reload.ConfigSource.Wanted;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Runs the reloads that are requested through the admin API, and returns their results to the caller. */
public record AdminReload(Reload reload, ConfigSource source) implements ManagedNode.Reload {

    @Override
    public ManagedNode.Outcome file(boolean dry) {
        return outcome(source::read, dry, reading -> reload.run("admin API", reading));
    }

    @Override
    public ManagedNode.Outcome sent(Object tree, boolean dry) {
        return outcome(
                () -> withOwnFiles(Wanted.of(ConfigParts.file(HiddenSecrets.keep(tree, reload.running())))),
                dry,
                reading -> reload.runSent("sent to the admin API", reading));
    }

    /** Refuses a configuration from the admin API if it changes the paths of files that this host reads or writes. */
    private Wanted withOwnFiles(Wanted wanted) {
        Settings own = reload.running().settings();
        Map<String, String> moved = own.revisions()
                ? SharedText.ownChanges(own, wanted.desired().settings())
                : FilePaths.moved(reload.running(), wanted.desired());
        Stream<Target> targets = wanted.desired().proxies().stream().flatMap(Proxy::targets);
        FilePaths.newTargetFile(reload.running().proxies(), targets, own)
                .ifPresent(error -> moved.put("proxies", error));
        wanted.requireNoErrors(moved);
        return wanted;
    }

    private ManagedNode.Outcome outcome(
            Supplier<Wanted> reading, boolean dry, Function<Supplier<Wanted>, List<Change>> run) {
        try {
            List<Change> changes = dry ? reload.preview(reading.get()) : run.apply(reading);
            return new ManagedNode.Outcome(Reload.summary(changes), changes);
        } catch (ConfigException refused) {
            throw ConfigCodec.refusal(refused);
        } catch (DataplaneException refused) {
            throw HttpError.unavailable(
                    "dataplane",
                    "the kernel refused the change, and the previous configuration stays in effect: "
                            + refused.getMessage());
        } catch (IllegalStateException refused) {
            throw new HttpError(409, "not-possible", String.valueOf(refused.getMessage()));
        }
    }
}
