package io.weir.dataplane.host;

import io.weir.engine.DataplaneException;
import io.weir.linux.NetworkNamespace;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.Pins;
import io.weir.linux.files.LineFile;
import io.weir.linux.files.OwnFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The record of a data path: its interfaces and its changes of kernel settings, with their former values. Each change is recorded
 * before it is made, so that a later {@code weir detach} can undo it, also after a crash. The file is in {@code /run}, because
 * neither it nor the changes survive a reboot. It is named after the pin path. Other data paths read it: a setting that several
 * need stays until the last one is detached. A line is a kind, a subject and, for some kinds, the former value, separated by
 * tabs.
 */
public final class HostRecord {

    /** The kind of entry for the network namespace that the data path is attached in. */
    private static final String NAMESPACE = "namespace";

    /** The kind of entry for a clsact that Weir created. */
    public static final String CLSACT = "clsact";

    private static final Path DIRECTORY = OwnFiles.RUN.resolve("data-paths");

    /** The file size limit. A record with thousands of interfaces needs a tenth of it. */
    private static final int MAX_BYTES = 16 << 20;

    /** Matches a valid interface name. It excludes "/", "." and "..", because names are used in paths. */
    static final String INTERFACE = "(?!\\.{1,2}(/|$))[^/:\\s]{1,15}";

    private static final Logger LOG = LoggerFactory.getLogger(HostRecord.class);

    private final Path pinPath;
    private final LineFile file;
    private final List<Entry> entries = new ArrayList<>();

    /**
     * One recorded change.
     *
     * @param kind the kind of object, such as a sysctl or an interface
     * @param subject the object's name
     * @param before the object's previous value
     */
    public record Entry(String kind, String subject, String before) {}

    /** Reads the record of the data path under a pin path. */
    public HostRecord(Path pinPath) {
        this.pinPath = Pins.canonical(pinPath);
        String name = this.pinPath.toString().substring(1).replace("%", "%25").replace("/", "%2f");
        this.file = new LineFile(DIRECTORY.resolve(name), OwnFiles.FOR_ALL, MAX_BYTES);
        try {
            file.read()
                    .orElse("")
                    .lines()
                    .map(line -> line.split("\t", -1))
                    .filter(parts -> parts.length == 3)
                    .map(parts -> new Entry(parts[0], parts[1], parts[2]))
                    .filter(this::isPossible)
                    .forEach(entries::add);

        } catch (IOException failed) {
            throw new DataplaneException("cannot read " + file.path() + ": " + failed.getMessage(), 0, failed);
        }
    }

    /** Validates an entry, because Weir acts on the record as root. */
    private boolean isPossible(Entry entry) {
        boolean isPossible = switch (entry.kind()) {
            case NAMESPACE -> entry.subject().matches("[0-9]{1,20}");
            case Sysctls.KIND -> Sysctls.isPossible(entry);
            case OwnedInterfaces.KIND ->
                isInterface(entry.subject()) && entry.before().matches("[0-9]{1,9}");
            case CLSACT -> isInterface(entry.subject());
            case DelayInterfaces.KIND -> DelayInterfaces.isPossible(this, entry);
            default -> true; // written by another version, and never acted on
        };
        if (!isPossible) {
            LOG.warn("{}: ignoring the invalid '{}' entry for '{}'", file.path(), entry.kind(), entry.subject());
        }
        return isPossible;
    }

    private static boolean isInterface(String name) {
        return name.matches(INTERFACE);
    }

    Path pinPath() {
        return pinPath;
    }

    /**
     * Binds the record to this thread's network namespace.
     *
     * @throws DataplaneException if the data path is attached in another one: its interfaces cannot be reached from here
     */
    public void requireHere(PinDirectory pins) {
        Optional<String> namespace = namespace();
        if (namespace.filter(here()::equals).isPresent()) {
            return;
        }
        Optional<String> elsewhere = elsewhere(pins);
        if (elsewhere.isPresent()) {
            throw new DataplaneException(
                    "the data path under " + pinPath + " " + elsewhere.get() + ", or set another :pin-path", 0);
        }
        // The settings of a deleted namespace are gone, too.
        entries.clear();
        store();
    }

    /** If the data path is attached in another network namespace, returns a message that explains how to enter it. */
    public Optional<String> elsewhere(PinDirectory pins) {
        return namespace()
                .filter(cookie -> !cookie.equals(here()))
                .filter(_ -> pins.links().values().stream().anyMatch(HostRecord::isAttached))
                .map(cookie -> "is attached in another network namespace: enter that one ("
                        + DataPathLocations.namespace(cookie).orElse("nsenter --net") + ")");
    }

    /** Makes the record visible to other data paths. */
    public void open() {
        add(List.of(new Entry(NAMESPACE, here(), "")));
    }

    /** Removes the record. */
    public void close() {
        entries(NAMESPACE).forEach(this::remove);
    }

    /** The records of other data paths that are attached in this network namespace. */
    public List<HostRecord> others() {
        return pinned().stream()
                .filter(other -> !other.equals(pinPath))
                .map(HostRecord::new)
                .filter(other -> other.namespace().filter(here()::equals).isPresent())
                .toList();
    }

    /** The pin paths of all visible data paths of this host. */
    static List<Path> pinned() {
        if (!Files.isDirectory(DIRECTORY)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(DIRECTORY)) {
            return files.map(file -> Path.of("/", name(file).replace("%2f", "/").replace("%25", "%")))
                    .filter(Files::isDirectory)
                    .sorted()
                    .toList();
        } catch (IOException failed) {
            throw new DataplaneException("cannot read " + DIRECTORY + ": " + failed.getMessage(), 0, failed);
        }
    }

    /** Entries in the order in which they were added. */
    public List<Entry> entries(String kind) {
        return entries.stream().filter(entry -> entry.kind().equals(kind)).toList();
    }

    Optional<Entry> find(String kind, String subject) {
        return entries.stream()
                .filter(entry -> entry.kind().equals(kind) && entry.subject().equals(subject))
                .findFirst();
    }

    public boolean has(String kind, String subject) {
        return find(kind, subject).isPresent();
    }

    /** Records changes before they are made. An existing entry for the same subject is kept. */
    public void add(List<Entry> changes) {
        int before = entries.size();
        for (Entry change : changes) {
            if (!has(change.kind(), change.subject())) {
                entries.add(change);
            }
        }
        if (entries.size() > before) {
            store();
        }
    }

    public void remove(Entry entry) {
        if (entries.remove(entry)) {
            store();
        }
    }

    /** The namespace's cookie as text. */
    Optional<String> namespace() {
        return entries(NAMESPACE).stream().map(Entry::subject).findFirst();
    }

    private static String here() {
        return Long.toUnsignedString(NetworkNamespace.cookie());
    }

    /** A link to a deleted interface reports the index 0. */
    private static boolean isAttached(Path link) {
        try (BpfLink opened = BpfLink.open(link)) {
            return opened.info().interfaceIndex() != 0;
        }
    }

    private static String name(Path path) {
        return String.valueOf(path.getFileName());
    }

    private void store() {
        try {
            if (entries.isEmpty()) {
                OwnFiles.remove(file.path());
                return;
            }
            // Other processes list the directory, so the unfinished file must not look like a record.
            OwnFiles.replaceBy(
                    DIRECTORY.resolveSibling(name(file.path()) + ".new"),
                    file.path(),
                    entries.stream()
                            .map(entry -> entry.kind() + "\t" + entry.subject() + "\t" + entry.before())
                            .toList(),
                    OwnFiles.FOR_ALL);
        } catch (IOException failed) {
            throw new DataplaneException("cannot write " + file.path() + ": " + failed.getMessage(), 0, failed);
        }
    }
}
