package io.weir.node.vip;

import io.weir.config.importer.Directive;
import io.weir.config.importer.KeepalivedReader;
import io.weir.model.IpAddress;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads the VIPs, gratuitous ARP settings and notify FIFOs from keepalived.conf(5). It follows includes, but does not
 * evaluate $ parameters or host name conditions.
 */
public final class KeepalivedFile {

    public static final Path DEFAULT_PATH = Path.of("/etc/keepalived/keepalived.conf");
    private static final Pattern READINESS = Pattern.compile("weir[- ]ready|/ready\\b");
    private static final Pattern WEIR_SCRIPT = Pattern.compile("/weir[- ](ready|vips)");

    private final Path path;
    private final Set<String> weirScripts = new LinkedHashSet<>();
    private final Map<IpAddress, String> instances = new LinkedHashMap<>();
    private final Map<String, String> interfaces = new LinkedHashMap<>();
    private final Set<Path> fifos = new HashSet<>();
    private final Map<IpAddress, String> devices = new LinkedHashMap<>();

    /** Maps a VRRP instance's name to its keywords and their values. The global_defs block has the name "". */
    private final Map<String, Map<String, String>> keywords = new HashMap<>();

    private boolean isFullyParsed = true;
    private boolean runsWeirVips;
    private boolean tracksReadiness;

    /** Throws {@link UncheckedIOException} if the file or an included file cannot be read. */
    public KeepalivedFile(Path path) {
        this.path = path;
        KeepalivedReader.Unexpanded file = KeepalivedReader.unexpanded(path);
        for (List<String> words : file.lines()) {
            isFullyParsed &= words.stream().noneMatch(word -> word.matches("[@~].*|.*\\$.*"));
            isFullyParsed &= words.size() <= 2 || !words.getFirst().matches("include[rmwba]?");
            runsWeirVips |= words.stream().anyMatch(word -> word.contains("/weir-vips "));
            words.stream().filter(WEIR_SCRIPT.asPredicate()).forEach(weirScripts::add);
            tracksReadiness |= READINESS.matcher(String.join(" ", words)).find();
        }
        for (Directive section : file.directives()) {
            if (section.keyword().equals("global_defs")) {
                section.block.forEach(this::readGlobal);
            } else if (section.keyword().equals("vrrp_instance")) {
                section.block.forEach(line -> readInstance(section.words.getLast(), line));
            }
        }
    }

    /** Returns the configuration file that keepalived reads when started with these arguments. */
    public static Path configPath(List<String> arguments) {
        Matcher option =
                Pattern.compile("(?m)^(?:--use-file[=\n]|-[nlDdPRG]*f\n?)(.+)").matcher(String.join("\n", arguments));
        return option.find() ? Path.of(option.group(1)) : DEFAULT_PATH;
    }

    public Path path() {
        return path;
    }

    /** Maps each VIP to the name of its VRRP instance. */
    public Map<IpAddress, String> instances() {
        return instances;
    }

    /** Returns the interface on which each VRRP instance receives advertisements. */
    public Map<String, String> interfaces() {
        return interfaces;
    }

    public Set<Path> fifos() {
        return fifos;
    }

    /** Returns the interface of each VIP. Omits the VIPs on keepalived's macvlan devices (use_vmac). */
    public Map<IpAddress, String> devices() {
        Map<IpAddress, String> result = new LinkedHashMap<>();
        instances.forEach((address, instance) -> {
            String device = devices.getOrDefault(address, interfaces.get(instance));
            if (device != null && !hasVirtualMac(address, instance)) {
                result.put(address, device);
            }
        });
        return result;
    }

    /** Returns the VRRP instances that need gratuitous ARP but do not enable {@code garp_master_refresh}. */
    public List<String> withoutRefresh() {
        String globalRefresh = value("", "vrrp_garp_master_refresh").orElse("0");
        return instances.entrySet().stream()
                // Gratuitous ARP tells the switches where a VIP's MAC is. A virtual MAC does not need that, because
                // keepalived sends its regular VRRP advertisements from that MAC.
                .filter(entry -> !hasVirtualMac(entry.getKey(), entry.getValue())
                        // With vmac_xmit_base, advertisements use the real MAC, so the VIP needs gratuitous ARP.
                        || value(entry.getValue(), "vmac_xmit_base").isPresent())
                .map(Map.Entry::getValue)
                .distinct()
                .filter(instance -> value(instance, "garp_master_refresh")
                        .orElse(globalRefresh)
                        .matches("0*"))
                .toList();
    }

    /** Whether keepalived puts this address on the macvlan that it creates for use_vmac. */
    private boolean hasVirtualMac(IpAddress address, String instance) {
        boolean hasSameFamily = instances.entrySet().stream()
                .filter(entry -> entry.getValue().equals(instance))
                .limit(1)
                .allMatch(first -> first.getKey().family() == address.family());
        boolean hasSameInterface =
                !devices.containsKey(address) || devices.get(address).equals(interfaces.get(instance));
        return value(instance, "use_vmac").isPresent() && hasSameFamily && hasSameInterface;
    }

    private Optional<String> value(String instance, String keyword) {
        return Optional.ofNullable(keywords.getOrDefault(instance, Map.of()).get(keyword));
    }

    /** Whether keepalived is configured to run {@code weir-vips}, a script that gets the list of VIPs from Weir. */
    public boolean runsWeirVips() {
        return runsWeirVips;
    }

    /** Returns the commands with which keepalived runs Weir's scripts. */
    public Set<String> weirScripts() {
        return weirScripts;
    }

    /** Whether a script checks Weir's readiness with {@code weir-ready}, {@code weir ready} or {@code /ready}. */
    public boolean tracksReadiness() {
        return tracksReadiness;
    }

    /** Returns false if the file has variables, conditions or loops, which this class does not expand. */
    public boolean isFullyParsed() {
        return isFullyParsed;
    }

    private void readGlobal(Directive line) {
        putKeyword("", line.words);
        if (line.keyword().matches("(vrrp_)?notify_fifo") && line.words.size() > 1) {
            fifos.add(Path.of(line.words.get(1)));
        }
    }

    private void readInstance(String instance, Directive line) {
        putKeyword(instance, line.words);
        if (line.keyword().equals("interface")) {
            interfaces.put(instance, line.words.getLast());
        } else if (line.keyword().matches("virtual_ipaddress(_excluded)?")) {
            line.block.forEach(entry -> readAddress(instance, entry.words));
        }
    }

    /** Stores a keyword and its value. Skips keepalived's {@code @host} prefix, which limits a line to one host. */
    private void putKeyword(String instance, List<String> words) {
        int index = words.size() > 1 && words.getFirst().startsWith("@") ? 1 : 0;
        keywords.computeIfAbsent(instance, _ -> new HashMap<>())
                .put(words.get(index), index + 1 < words.size() ? words.get(index + 1) : "");
    }

    private void readAddress(String instance, List<String> words) {
        try {
            IpAddress address = IpAddress.parse(words.getFirst().replaceFirst("/.*", ""));
            instances.put(address, instance);
            int device = words.indexOf("dev") + 1;
            if (device > 0 && device < words.size()) {
                devices.put(address, words.get(device));
            }
        } catch (IllegalArgumentException noAddress) {
            isFullyParsed = false;
        }
    }
}
