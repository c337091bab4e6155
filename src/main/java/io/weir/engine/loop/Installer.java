package io.weir.engine.loop;

import io.weir.engine.DataplaneException;
import io.weir.engine.RefusedException;
import io.weir.engine.image.Dataplane;
import io.weir.engine.image.Image;
import io.weir.engine.image.Image.Hook;
import io.weir.engine.image.ImageDiff;
import io.weir.engine.image.Write;
import io.weir.engine.plan.SnapshotBuilder;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Writes the desired map contents and attachments to the kernel, and remembers what is installed. If attaching to an
 * interface fails, for example because another program is attached, the other writes continue. Any other failure ends
 * the attempt, and the maps are read back before the next attempt.
 */
final class Installer {

    /**
     * A failure to attach to or detach from an interface.
     *
     * @param wanted the attachment that was requested; empty for a detach
     * @param backoff delays retries of the same request. A different request is tried at once
     */
    private record HookFailure(Optional<Hook> wanted, String message, Backoff backoff) {}

    private final Dataplane dataplane;
    private final Map<String, HookFailure> hookFailures = new HashMap<>();
    private Optional<Image> installed = Optional.empty();

    Installer(Dataplane dataplane) {
        this.dataplane = dataplane;
    }

    /** Returns what is installed, and reads it from the kernel if it is unknown. May throw DataplaneException. */
    Image installed() {
        if (installed.isEmpty()) {
            installed = Optional.of(dataplane.read());
        }
        return installed.get();
    }

    /**
     * Refuses to add SNI routes to a proxy that has none, if the kernel cannot load the SNI programs. Such a change
     * would make the proxy stop accepting connections.
     *
     * <p>At startup, {@code before} is empty and nothing is refused. Refusing the initial configuration would stop
     * every proxy.
     *
     * @throws RefusedException if the change is refused
     */
    void requireServable(Optional<Desired> before, Optional<Desired> after) {
        if (before.isEmpty() || after.isEmpty()) {
            return;
        }
        Set<String> gaining = withSniRoutes(after.get());
        gaining.removeAll(withSniRoutes(before.get()));
        if (!gaining.isEmpty()) {
            dataplane.loadDelayedBinding().ifPresent(why -> {
                throw new RefusedException(
                        RefusedException.Reason.UNSUPPORTED,
                        "no SNI routes can be added to " + String.join(", ", gaining) + ": " + why);
            });
        }
    }

    private static Set<String> withSniRoutes(Desired desired) {
        return desired.proxies().stream()
                .filter(proxy -> !proxy.sniRoutes().isEmpty())
                .map(Proxy::name)
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /** Whether the kernel is known to have exactly these map contents and attachments. */
    boolean holds(Image image) {
        return hookFailures.isEmpty() && installed.filter(image::equals).isPresent();
    }

    /**
     * Writes the differences between the installed map contents and the given ones.
     *
     * @return the error of each attach or detach that failed for the first time, by interface name
     * @throws DataplaneException if any other write fails
     */
    Map<String, String> install(Image image, long now) {
        Image before = installed();
        installed = Optional.empty(); // if a write below throws, the next call must re-read the kernel's maps
        Map<String, Hook> hooks = new HashMap<>(image.hooks());
        Map<String, String> newFailures = new TreeMap<>();
        for (Write write : writes(before, image)) {
            if (write instanceof Write.Detach detach && !newFailures.isEmpty()) {
                // An attach has failed, so the configuration change may be rolled back. A rollback needs the old
                // interfaces, so do not detach from them.
                restore(hooks, detach.interfaceName(), before);
                continue;
            }
            Optional<String> failure = switch (write) {
                case Write.Attach attach ->
                    hook(attach, attach.interfaceName(), Optional.of(attach.hook()), now, newFailures);
                case Write.Detach detach -> hook(detach, detach.interfaceName(), Optional.empty(), now, newFailures);
                default -> {
                    dataplane.apply(write);
                    yield Optional.empty();
                }
            };
            failure.ifPresent(name -> restore(hooks, name, before));
        }
        dataplane.tidy();
        installed = Optional.of(hooks.equals(image.hooks()) ? image : withHooks(image, hooks));
        return newFailures;
    }

    /**
     * Lists the writes that turn {@code before} into {@code image}. Also repeats each attach or detach that failed
     * earlier, even if the two images agree, because the failed call may have changed the kernel's state.
     */
    private List<Write> writes(Image before, Image image) {
        List<Write> writes = new ArrayList<>(ImageDiff.diff(before, image));
        for (String name : hookFailures.keySet()) {
            Hook wanted = image.hooks().get(name);
            if (Objects.equals(wanted, before.hooks().get(name))) {
                writes.add(wanted == null ? new Write.Detach(name) : new Write.Attach(name, wanted));
            }
        }
        return writes;
    }

    /** Attaches the data path to an interface or detaches it. Returns the interface's name on failure. */
    private Optional<String> hook(
            Write write, String name, Optional<Hook> wanted, long now, Map<String, String> newFailures) {
        Optional<Backoff> again = Optional.ofNullable(hookFailures.get(name))
                .filter(failure -> failure.wanted().equals(wanted))
                .map(HookFailure::backoff);
        if (again.filter(backoff -> !backoff.allows(now)).isPresent()) {
            return Optional.of(name);
        }
        try {
            dataplane.apply(write);
            hookFailures.remove(name);
            return Optional.empty();
        } catch (DataplaneException refused) {
            String message = String.valueOf(refused.getMessage());
            hookFailures.put(
                    name,
                    new HookFailure(wanted, message, again.orElse(Backoff.NONE).failed(now)));
            if (again.isEmpty()) {
                newFailures.put(name, message);
            }
            return Optional.of(name);
        }
    }

    private static void restore(Map<String, Hook> hooks, String name, Image before) {
        hooks.compute(name, (_, _) -> before.hooks().get(name));
    }

    private static Image withHooks(Image image, Map<String, Hook> hooks) {
        return new Image(
                image.targets(),
                image.slots(),
                image.groups(),
                image.services(),
                image.routes(),
                image.ports(),
                Map.copyOf(hooks),
                image.parameters());
    }

    void networkChanged() {
        dataplane.networkChanged();
    }

    /** Returns when to retry a failed attach or detach, or {@link Long#MAX_VALUE} if none has failed. */
    long retryAt() {
        return hookFailures.values().stream()
                .mapToLong(failure -> failure.backoff().retryAt())
                .min()
                .orElse(Long.MAX_VALUE);
    }

    Optional<String> hookError() {
        return hookFailures.values().stream().map(HookFailure::message).sorted().findFirst();
    }

    /** Returns the attach mode or the attach error of each interface, for status reports. */
    SnapshotBuilder.HookOutcome outcome() {
        Map<String, Dataplane.Attachment> reported = dataplane.attachments();
        Map<String, Dataplane.Attachment> attached = new HashMap<>();
        installed.ifPresent(image -> image.hooks()
                .forEach((name, hook) -> attached.put(
                        name, reported.getOrDefault(name, new Dataplane.Attachment(hook.mode(), "as configured")))));
        Map<String, String> failures = new HashMap<>();
        hookFailures.forEach((name, failure) -> failures.put(name, failure.message()));
        return new SnapshotBuilder.HookOutcome(attached, failures);
    }
}
