package io.weir.node.vip;

import io.weir.model.IpAddress;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** What keepalived.conf(5) says of addresses, announcements and the FIFO, with the files that it includes. */
public final class KeepalivedFile {

    private static final Path USUAL = Path.of("/etc/keepalived/keepalived.conf");
    private static final Pattern WORD = Pattern.compile("\"([^\"]*)\"|([#!].*)|[{}]|[^\\s{}\"#!]+");
    private static final Pattern READINESS = Pattern.compile("weir[- ]ready|/ready\\b");
    private static final Pattern GLOB = Pattern.compile("[*?\\[]");

    private final Path path;
    private final Map<IpAddress, String> instances = new LinkedHashMap<>();
    private final Map<String, String> interfaces = new LinkedHashMap<>();
    private final Set<Path> fifos = new HashSet<>();
    private final Map<IpAddress, String> devices = new LinkedHashMap<>();

    /** The value of each keyword, by instance; empty for a keyword without one. Those of global_defs are under "". */
    private final Map<String, Map<String, String>> keywords = new HashMap<>();

    private boolean isUnderstood = true;
    private boolean followsWeir;
    private boolean tracksReadiness;

    private final Set<Path> reading = new HashSet<>();

    /** The statements that opened the blocks around the present one, the outermost first. */
    private final List<List<String>> blocks = new ArrayList<>();

    private List<String> last = List.of("");

    /** @throws UncheckedIOException if it cannot be read */
    public KeepalivedFile(Path path) {
        this.path = path;
        try {
            read(path);
        } catch (IOException unreadable) {
            throw new UncheckedIOException("cannot read " + unreadable.getMessage(), unreadable);
        }
    }

    /** The file that a keepalived with these arguments reads. */
    public static Path namedBy(List<String> arguments) {
        Matcher option =
                Pattern.compile("(?m)^(?:--use-file[=\n]|-[nlDdPRG]*f\n?)(.+)").matcher(String.join("\n", arguments));
        return option.find() ? Path.of(option.group(1)) : USUAL;
    }

    public Path path() {
        return path;
    }

    /** The VRRP instance of each address that moves. */
    public Map<IpAddress, String> instances() {
        return instances;
    }

    /** Where each instance hears adverts. */
    public Map<String, String> interfaces() {
        return interfaces;
    }

    public Set<Path> fifos() {
        return fifos;
    }

    /** The interface of each address, unless keepalived makes one of its own for it. */
    public Map<IpAddress, String> devices() {
        Map<IpAddress, String> found = new LinkedHashMap<>();
        instances.forEach((address, instance) -> {
            String device = devices.getOrDefault(address, interfaces.get(instance));
            if (device != null && !hasVirtualMac(address, instance)) {
                found.put(address, device);
            }
        });
        return found;
    }

    /** The instances after whose failover neighbours need an announcement, and which do not repeat it. */
    public List<String> withoutRefresh() {
        return instances.entrySet().stream()
                // Switches learn where a virtual MAC address is from the adverts that carry it.
                .filter(entry -> !hasVirtualMac(entry.getKey(), entry.getValue())
                        || value(entry.getValue(), "vmac_xmit_base").isPresent())
                .map(Map.Entry::getValue)
                .distinct()
                .filter(instance -> value(instance, "garp_master_refresh")
                        .or(() -> value("", "vrrp_garp_master_refresh"))
                        .orElse("0")
                        .matches("0*"))
                .toList();
    }

    /** An instance's macvlan takes the addresses of its interface that have the family of its first one. */
    private boolean hasVirtualMac(IpAddress address, String instance) {
        boolean isOfItsFamily = instances.entrySet().stream()
                .filter(entry -> entry.getValue().equals(instance))
                .limit(1)
                .allMatch(first -> first.getKey().family() == address.family());
        boolean isOnItsInterface =
                !devices.containsKey(address) || devices.get(address).equals(interfaces.get(instance));
        return value(instance, "use_vmac").isPresent() && isOfItsFamily && isOnItsInterface;
    }

    private Optional<String> value(String instance, String keyword) {
        return Optional.ofNullable(keywords.getOrDefault(instance, Map.of()).get(keyword));
    }

    /** Whether the script {@code weir-vips} moves the addresses that the file does not name. */
    public boolean followsWeir() {
        return followsWeir;
    }

    /** Whether a script asks Weir if it is ready, by {@code weir-ready}, {@code weir ready} or {@code /ready}. */
    public boolean tracksReadiness() {
        return tracksReadiness;
    }

    /** False if it has parameters, conditions or loops: what seems missing may then be there. */
    public boolean isUnderstood() {
        return isUnderstood;
    }

    private void read(Path file) throws IOException {
        Path real = file.toRealPath();
        if (!reading.add(real)) {
            throw new IOException(file + ", which includes itself");
        }
        for (String line : Files.readAllLines(file, StandardCharsets.ISO_8859_1)) {
            List<String> words = WORD.matcher(line)
                    .results()
                    .filter(word -> word.group(2) == null)
                    .map(word -> Objects.requireNonNullElse(word.group(1), word.group()))
                    .toList();
            isUnderstood &= words.stream().noneMatch(word -> word.matches("[@~].*|.*\\$.*"));
            followsWeir |= words.stream().anyMatch(word -> word.contains("/weir-vips "));
            tracksReadiness |= READINESS.matcher(String.join(" ", words)).find();
            if (words.size() > 1 && words.getFirst().matches("include[rmwba]?")) {
                isUnderstood &= words.size() == 2;
                for (Path included : matching(file.toAbsolutePath().resolveSibling(words.get(1)))) {
                    if (Files.isRegularFile(included)) {
                        read(included);
                    }
                }
            } else {
                line(words);
            }
        }
        reading.remove(real);
    }

    private static List<Path> matching(Path pattern) throws IOException {
        Path parent = pattern.getParent();
        if (parent == null || !GLOB.matcher(pattern.toString()).find()) {
            return List.of(pattern);
        }
        List<Path> found = new ArrayList<>();
        for (Path directory : matching(parent)) {
            if (Files.isDirectory(directory)) {
                try (DirectoryStream<Path> entries =
                        Files.newDirectoryStream(directory, String.valueOf(pattern.getFileName()))) {
                    entries.forEach(found::add);
                }
            }
        }
        return found.stream().sorted().toList();
    }

    private void line(List<String> words) {
        int start = 0;
        for (int at = 0; at < words.size(); at++) {
            if (words.get(at).matches("[{}]")) {
                statement(words.subList(start, at));
                start = at + 1;
                if (words.get(at).equals("{")) {
                    blocks.add(last);
                } else if (!blocks.isEmpty()) {
                    blocks.removeLast();
                }
            }
        }
        statement(words.subList(start, words.size()));
    }

    private void statement(List<String> words) {
        if (words.isEmpty()) {
            return;
        }
        last = words;
        String place = blocks.stream().map(List::getFirst).collect(Collectors.joining(" "));
        if (place.matches("global_defs|vrrp_instance")) {
            List<String> unconditional =
                    words.size() > 1 && words.getFirst().startsWith("@") ? words.subList(1, words.size()) : words;
            keywords.computeIfAbsent(
                            place.equals("global_defs") ? "" : blocks.getFirst().getLast(), _ -> new HashMap<>())
                    .put(unconditional.getFirst(), unconditional.size() > 1 ? unconditional.get(1) : "");
        }
        if (place.equals("global_defs") && words.getFirst().matches("(vrrp_)?notify_fifo") && words.size() > 1) {
            fifos.add(Path.of(words.get(1)));
        } else if (place.equals("vrrp_instance") && words.getFirst().equals("interface")) {
            interfaces.put(blocks.getFirst().getLast(), words.getLast());
        } else if (place.matches("vrrp_instance virtual_ipaddress(_excluded)?")) {
            try {
                IpAddress address = IpAddress.parse(words.getFirst().replaceFirst("/.*", ""));
                instances.put(address, blocks.getFirst().getLast());
                int device = words.indexOf("dev") + 1;
                if (device > 0 && device < words.size()) {
                    devices.put(address, words.get(device));
                }
            } catch (IllegalArgumentException noAddress) {
                isUnderstood = false;
            }
        }
    }
}
