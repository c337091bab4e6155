package io.weir.engine.loop;

import io.weir.engine.DataplaneException;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.engine.Snapshot.Purpose;
import io.weir.engine.facts.State;
import io.weir.engine.image.Dataplane;
import io.weir.engine.image.Dataplane.Attachment;
import io.weir.engine.image.Image;
import io.weir.engine.image.Image.Hook;
import io.weir.engine.image.ImageDiff;
import io.weir.engine.image.Write;
import io.weir.engine.plan.ImagePlan;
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

/** Writes the desired state to the kernel, and remembers what is installed. */
final class Installer {

    /** Remembers a failure to attach or detach a BPF program, so that retries can back off. */
    private record HookFailure(Write write, String message, Backoff backoff) {}

    private final Dataplane dataplane;
    private final Map<String, HookFailure> hookFailures = new HashMap<>();
    private Optional<Image> installed = Optional.empty();

    Installer(Dataplane dataplane) {
        this.dataplane = dataplane;
    }

    Image installed() {
        if (installed.isEmpty()) {
            installed = Optional.of(dataplane.read());
        }
        return installed.get();
    }

    /**
     * Refuses a change that enables SNI routing if the kernel does not support it. The check is skipped at startup, so
     * that the node can still start its other proxies.
     */
    void requireSniSupport(State before, State after) {
        Set<String> newSniProxies = sniProxies(after);
        newSniProxies.removeAll(sniProxies(before));
        if (before.desired().isPresent() && !newSniProxies.isEmpty()) {
            dataplane.loadSniPrograms().ifPresent(error -> {
                throw new RefusedException(
                        RefusedException.Reason.UNSUPPORTED,
                        "no SNI routes can be added to " + String.join(", ", newSniProxies) + ": " + error);
            });
        }
    }

    private static Set<String> sniProxies(State state) {
        return state.proxies().stream()
                .filter(proxy -> !proxy.sniRoutes().isEmpty())
                .map(Proxy::name)
                .collect(Collectors.toCollection(TreeSet::new));
    }

    boolean isInstalled(Image image) {
        return hookFailures.isEmpty() && installed.filter(image::equals).isPresent();
    }

    /**
     * Brings the data path to the state that {@code image} describes. Continues if an interface fails to attach or
     * detach.
     *
     * @param beforeAttach runs before each attach, when all new entries are in the BPF maps
     * @return the error for each newly failed interface
     */
    Map<String, String> install(Image image, long now, Runnable beforeAttach) {
        Image before = installed();
        installed = Optional.empty(); // if a write below throws, the next call must re-read the kernel's maps
        Map<String, Hook> hooks = new HashMap<>(before.hooks());
        Map<String, String> newFailures = new TreeMap<>();
        for (Write write : writes(before, image)) {
            if (write instanceof Write.Attach(String name, Hook hook)) {
                beforeAttach.run();
                if (tryHook(write, name, now, newFailures)) {
                    hooks.put(name, hook);
                }
            } else if (write instanceof Write.Detach(String name)) {
                // Once an attach or detach has failed, detach no more interfaces. A rollback to the old configuration
                // would need them.
                if (newFailures.isEmpty() && tryHook(write, name, now, newFailures)) {
                    hooks.remove(name);
                }
            } else {
                dataplane.apply(write);
            }
        }
        dataplane.removeUnused();
        installed = Optional.of(hooks.equals(image.hooks()) ? image : image.withHooks(hooks));
        return newFailures;
    }

    /** Returns the writes that turn {@code before} into {@code image}, plus retries for failed interfaces. */
    private List<Write> writes(Image before, Image image) {
        List<Write> writes = new ArrayList<>(ImageDiff.diff(before, image));
        for (String name : hookFailures.keySet()) {
            Hook desired = image.hooks().get(name);
            if (Objects.equals(desired, before.hooks().get(name))) {
                writes.add(desired == null ? new Write.Detach(name) : new Write.Attach(name, desired));
            }
        }
        return writes;
    }

    private boolean tryHook(Write write, String name, long now, Map<String, String> newFailures) {
        HookFailure last = hookFailures.get(name);
        Backoff backoff = last != null && last.write().equals(write) ? last.backoff() : Backoff.NONE;
        if (!backoff.isDue(now)) {
            return false;
        }
        try {
            dataplane.apply(write);
            hookFailures.remove(name);
            return true;
        } catch (DataplaneException refused) {
            String message = String.valueOf(refused.getMessage());
            hookFailures.put(name, new HookFailure(write, message, backoff.failed(now)));
            if (backoff.failures() == 0) {
                newFailures.put(name, message);
            }
            return false;
        }
    }

    long retryAt() {
        return hookFailures.values().stream()
                .mapToLong(failure -> failure.backoff().retryAt())
                .min()
                .orElse(Long.MAX_VALUE);
    }

    Optional<String> hookError() {
        return hookFailures.values().stream().map(HookFailure::message).sorted().findFirst();
    }

    List<HookStatus> hookStatuses(State state, ImagePlan plan) {
        Map<String, Attachment> reported = dataplane.attachments();
        Map<String, Hook> hooks = installed.map(Image::hooks).orElse(Map.of());
        Map<String, Set<Purpose>> interfaces = plan.hooks().purposes(state);
        plan.image().hooks().keySet().forEach(name -> interfaces.putIfAbsent(name, Set.of()));
        List<HookStatus> statuses = new ArrayList<>();
        interfaces.forEach((name, purposes) -> {
            Optional<Attachment> attachment = Optional.ofNullable(hooks.get(name))
                    .map(hook -> reported.getOrDefault(name, new Attachment(hook.mode(), "as configured")));
            statuses.add(hookStatus(name, purposes, attachment, state, plan));
        });
        return List.copyOf(statuses);
    }

    private HookStatus hookStatus(
            String name, Set<Purpose> purposes, Optional<Attachment> attachment, State state, ImagePlan plan) {
        int index = state.linkIndex(name);
        if (index == 0) {
            String text = attachment.isPresent()
                    ? "the interface was renamed: correct the configuration"
                    : "there is no interface of this name";
            return new HookStatus(name, purposes, 0, attachment.map(Attachment::mode), text);
        }
        if (state.isDetachedByOperator(name)) {
            return new HookStatus(name, purposes, index, Optional.empty(), "detached by the operator");
        }
        if (hookFailures.get(name) instanceof HookFailure failure) {
            return new HookStatus(name, purposes, index, Optional.empty(), failure.message());
        }
        if (attachment.isEmpty()) {
            return new HookStatus(name, purposes, index, Optional.empty(), "not attached yet");
        }
        String text = plan.retirements().since().containsKey(index)
                ? "no listener is left; it is detached when its connections have ended"
                : attachment.get().reason();
        return new HookStatus(name, purposes, index, attachment.map(Attachment::mode), text);
    }
}
