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
import java.util.function.Supplier;
import java.util.stream.Stream;

public record AdminReload(Reload reload, ConfigSource source) implements ManagedNode.Reload {

    @Override
    public ManagedNode.ReloadView file(boolean dry) {
        return outcome(() -> dry ? reload.preview(source.read()) : reload.run("admin API", source::read));
    }

    @Override
    public ManagedNode.ReloadView sent(Object tree, boolean dry) {
        Supplier<Wanted> reading =
                () -> withOwnFiles(Wanted.of(ConfigParts.file(HiddenSecrets.keep(tree, reload.running()))));
        return outcome(() -> dry ? reload.preview(reading.get()) : reload.runSent(reading));
    }

    /**
     * Throws if the new configuration changes a file path. An API caller must not choose which files this host reads or
     * writes.
     */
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

    private static ManagedNode.ReloadView outcome(Supplier<List<Change>> action) {
        try {
            List<Change> changes = action.get();
            return new ManagedNode.ReloadView(true, Reload.summary(changes), changes);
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
