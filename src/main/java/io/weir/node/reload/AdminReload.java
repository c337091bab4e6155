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
import io.weir.node.reload.ConfigSource.Proposal;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;

public record AdminReload(Reload reload, ConfigSource source) implements ManagedNode.Reload {

    @Override
    public ManagedNode.ReloadView fromFile(boolean isDryRun) {
        return toView(() -> isDryRun ? reload.preview(source.read()) : reload.run("admin API", source::read));
    }

    @Override
    public ManagedNode.ReloadView fromJson(Object tree, boolean isDryRun) {
        Supplier<Proposal> loader =
                () -> requireSamePaths(Proposal.of(ConfigParts.file(HiddenSecrets.restore(tree, reload.running()))));
        return toView(() -> isDryRun ? reload.preview(loader.get()) : reload.runFromApi(loader));
    }

    /**
     * Throws if the new configuration changes a file path. An API caller must not choose which files this host reads or
     * writes.
     */
    private Proposal requireSamePaths(Proposal proposal) {
        Settings local = reload.running().settings();
        Map<String, String> errors = local.revisions()
                ? SharedText.localChanges(local, proposal.desired().settings())
                : FilePaths.forbiddenChanges(reload.running(), proposal.desired());
        Stream<Target> targets = proposal.desired().proxies().stream().flatMap(Proxy::targets);
        FilePaths.newTargetFile(reload.running().proxies(), targets, local)
                .ifPresent(error -> errors.put("proxies", error));
        proposal.requireNoErrors(errors);
        return proposal;
    }

    private static ManagedNode.ReloadView toView(Supplier<List<Change>> action) {
        try {
            List<Change> changes = action.get();
            return new ManagedNode.ReloadView(true, Reload.summary(changes), changes);
        } catch (ConfigException e) {
            throw ConfigCodec.toHttpError(e);
        } catch (DataplaneException e) {
            throw HttpError.unavailable(
                    "dataplane",
                    "the kernel refused the change, and the previous configuration stays in effect: " + e.getMessage());
        } catch (IllegalStateException e) {
            throw new HttpError(409, "not-possible", String.valueOf(e.getMessage()));
        }
    }
}
