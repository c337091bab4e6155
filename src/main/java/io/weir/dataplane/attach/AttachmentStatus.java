package io.weir.dataplane.attach;

import io.weir.dataplane.host.HostLinks;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.Dataplane.Attachment;
import io.weir.engine.image.Image;
import io.weir.linux.KernelException;
import io.weir.linux.net.NetworkLink;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the XDP mode of each attached interface and why the mode was chosen, for {@code weir status} and the log. Also
 * reports interfaces that are down, and other programs that see packets before Weir does.
 */
final class AttachmentStatus {

    private static final Logger LOG = LoggerFactory.getLogger(AttachmentStatus.class);

    /** How long the list of an interface's TC programs is cached. Reading that list takes a kernel lock. */
    private static final Duration CACHE_TTL = Duration.ofSeconds(10);

    private static final String RUNS_FIRST =
            " runs before weir at TC, and may consume packets: detach that program, or attach it after weir";

    private final TcHook tc;
    private final Map<String, Attachment> attachments = new HashMap<>();
    private final Map<String, List<String>> programsBefore = new HashMap<>();
    private Set<String> downInterfaces = Set.of();
    private long refreshedAtNanos;

    AttachmentStatus(TcHook tc) {
        this.tc = tc;
        invalidate();
    }

    void invalidate() {
        refreshedAtNanos = System.nanoTime() - CACHE_TTL.toNanos();
    }

    void put(String name, Attachment attachment) {
        attachments.put(name, attachment);
        invalidate();
    }

    /** Updates the status from the hooks found in the kernel, including hooks that an earlier process attached. */
    void update(Map<String, Image.Hook> hooks) {
        hooks.forEach((name, hook) ->
                attachments.computeIfAbsent(name, _ -> new Attachment(hook.mode(), "already attached at startup")));
        attachments.keySet().retainAll(hooks.keySet());
    }

    void rename(String oldName, String newName) {
        Optional.ofNullable(attachments.remove(oldName)).ifPresent(attachment -> attachments.put(newName, attachment));
        Optional.ofNullable(programsBefore.remove(oldName))
                .ifPresent(programs -> programsBefore.put(newName, programs));
    }

    void remove(String name) {
        attachments.remove(name);
        programsBefore.remove(name);
    }

    Set<String> names() {
        return Set.copyOf(attachments.keySet());
    }

    Map<String, Attachment> all(Map<String, Integer> indices) {
        if (System.nanoTime() - refreshedAtNanos >= CACHE_TTL.toNanos()) {
            readKernel(indices);
        }
        Map<String, Attachment> all = new HashMap<>(attachments);
        BiConsumer<String, String> addWarning = (name, text) -> all.computeIfPresent(
                name, (_, known) -> new Attachment(known.mode(), known.reason() + "; but " + text));
        downInterfaces.forEach(name -> addWarning.accept(name, "the interface is down"));
        programsBefore.forEach(
                (name, ids) -> addWarning.accept(name, "program " + String.join(", ", ids) + RUNS_FIRST));
        return all;
    }

    /**
     * Reads the interfaces' link states and TC programs. Errors are only logged, because the status is just
     * informational.
     */
    private void readKernel(Map<String, Integer> indices) {
        refreshedAtNanos = System.nanoTime();
        try {
            Map<String, List<String>> found = new HashMap<>();
            indices.forEach((name, index) -> found.put(name, tc.programsBefore(name, index)));
            found.values().removeIf(List::isEmpty);
            found.forEach((name, programs) -> {
                if (!programs.equals(programsBefore.get(name))) {
                    LOG.warn("{}: program {}{}", name, String.join(", ", programs), RUNS_FIRST);
                }
            });
            programsBefore.clear();
            programsBefore.putAll(found);
            downInterfaces = HostLinks.read().links().values().stream()
                    .filter(link -> !link.isUp())
                    .map(NetworkLink::name)
                    .collect(Collectors.toSet());
        } catch (KernelException | DataplaneException e) {
            LOG.warn("cannot read the state and the TC programs of the interfaces: {}", e.getMessage());
        }
    }
}
