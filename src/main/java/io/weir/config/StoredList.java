// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import io.weir.config.edn.Edn;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Heap;
import io.weir.model.IpAddress;
import io.weir.model.Prefixes;
import io.weir.model.ProxyOption;
import java.io.ByteArrayOutputStream;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A copy of an :allow or :deny file, embedded in a configuration text as one line:
 *
 * <pre>;; weir-list 1 FILE NODE TIME CHECKSUM DATA</pre>
 *
 * FILE and NODE are URL-encoded. The line is an EDN comment, so older versions of Weir keep it when they store,
 * replicate or edit the text.
 *
 * @param node the node that read the file; empty if unknown
 * @param readAt when the file was read, in milliseconds since 1970; 0 if unknown
 * @param data the prefixes in Base64. Each prefix is a length byte followed by the significant bytes of the address.
 *     The length byte holds the prefix length for IPv4, and the prefix length plus 33 for IPv6
 */
public record StoredList(Path file, String node, long readAt, long checksum, String data) {

    private static final String MARKER = ";; weir-list 1 ";
    private static final Pattern LINE = Pattern.compile("^\\h*+;; weir-list [0-9]+ .*\\R?", Pattern.MULTILINE);
    private static final int V6_OFFSET = 33;

    /** Encodes a prefix list. Leaves out the node name and timestamp, so that every node gets the same result. */
    public static StoredList of(Prefixes list) {
        return of(list, "", 0);
    }

    public static StoredList of(Prefixes list, String node, long readAt) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        for (Cidr prefix : list.all()) {
            out.write(prefix.prefixLength() + (prefix.address().family() == IpAddress.Family.V6 ? V6_OFFSET : 0));
            out.write(prefix.address().bytes(), 0, Math.ceilDiv(prefix.prefixLength(), Byte.SIZE));
        }
        String data = Base64.getEncoder().encodeToString(out.toByteArray());
        return new StoredList(list.file().orElseThrow(), node, readAt, list.checksum(), data);
    }

    /** Decodes the prefixes. Throws {@link IllegalArgumentException} if the data is corrupt. */
    public Prefixes prefixes() {
        try {
            List<Cidr> cidrs = new ArrayList<>();
            ByteBuffer in = ByteBuffer.wrap(Base64.getDecoder().decode(data));
            while (in.hasRemaining() && cidrs.size() < Prefixes.MAX) {
                int code = Byte.toUnsignedInt(in.get());
                int length = code < V6_OFFSET ? code : code - V6_OFFSET;
                byte[] address = new byte[code < V6_OFFSET ? 4 : 16];
                in.get(address, 0, Math.ceilDiv(length, Byte.SIZE));
                cidrs.add(new Cidr(IpAddress.ofBytes(address), length));
            }
            Prefixes list = Prefixes.of(cidrs, file);
            if (list.checksum() != checksum) {
                throw new IllegalArgumentException("wrong checksum");
            }
            return list;
        } catch (IllegalArgumentException | BufferUnderflowException | IndexOutOfBoundsException malformed) {
            String advice = "remove its line ';; weir-list' from the text";
            throw new IllegalArgumentException("the stored content of " + file + " is damaged: " + advice, malformed);
        }
    }

    /**
     * Extracts the prefix lists that are embedded in a configuration text, keyed by their file names.
     *
     * @throws ConfigException if an embedded list is malformed or was written by a newer version
     */
    public static Map<Path, StoredList> extract(String text, String name) {
        Map<Path, StoredList> lists = new TreeMap<>();
        try {
            LINE.matcher(text)
                    .results()
                    .map(line -> parse(line.group().stripLeading()))
                    .forEach(list -> lists.put(list.file(), list));
        } catch (IllegalArgumentException malformed) {
            String message = "a line ';; weir-list' is damaged or from a newer version: remove it, or upgrade weir";
            throw new ConfigException(name, List.of(new ConfigError("", 0, message)));
        }
        return lists;
    }

    /** Returns the :allow and :deny files that a configuration refers to but does not embed. The text must be valid. */
    public static List<Path> missingIn(String text, String name) {
        Map<Path, StoredList> embedded = extract(text, name);
        Set<Path> files = new LinkedHashSet<>();
        ConfigFile.document(strip(text), name, Heap.MAX_VALUES).forEachTable(table -> {
            for (Edn.Entry entry : table.entries()) {
                if (entry.key() instanceof Edn.Word key
                        && key.name().matches("allow|deny")
                        && entry.value() instanceof Edn.Table list
                        && list.find("file").orElse(list) instanceof Edn.Text file) {
                    files.add(Path.of(file.value()).normalize());
                }
            }
        });
        return files.stream().filter(file -> !embedded.containsKey(file)).toList();
    }

    private static StoredList parse(String line) {
        String[] words = line.substring(MARKER.length()).stripTrailing().split(" ", 5);
        if (!line.startsWith(MARKER) || words.length < 4) {
            throw new IllegalArgumentException("unknown format");
        }
        // The configuration parser looks up embedded lists by normalized path, so normalize this path too.
        return new StoredList(
                Path.of(URLDecoder.decode(words[0], StandardCharsets.UTF_8)).normalize(),
                URLDecoder.decode(words[1], StandardCharsets.UTF_8),
                Long.parseLong(words[2]),
                HexFormat.fromHexDigitsToLong(words[3]),
                words.length > 4 ? words[4] : "");
    }

    public static String strip(String text) {
        return LINE.matcher(text).replaceAll("");
    }

    public static String embed(String text, Collection<StoredList> lists) {
        String plain = strip(text);
        boolean needsNewline = !lists.isEmpty() && !plain.isEmpty() && !plain.endsWith("\n");
        Stream<StoredList> sorted = lists.stream().sorted(Comparator.comparing(StoredList::file));
        return plain + (needsNewline ? "\n" : "") + sorted.map(StoredList::line).collect(Collectors.joining());
    }

    private String line() {
        String path = URLEncoder.encode(file.toString(), StandardCharsets.UTF_8).replace("%2F", "/");
        String nodeName = URLEncoder.encode(node, StandardCharsets.UTF_8);
        String digits = HexFormat.of().toHexDigits(checksum);
        return MARKER + String.join(" ", path, nodeName, String.valueOf(readAt), digits, data) + "\n";
    }

    public static Map<Path, Prefixes> usedBy(Desired desired) {
        Map<Path, Prefixes> lists = new TreeMap<>();
        desired.proxies().stream()
                .flatMap(proxy ->
                        Stream.of(ProxyOption.ALLOW, ProxyOption.DENY).flatMap(key -> proxy.option(key).stream()))
                .forEach(list -> list.file().ifPresent(file -> lists.putIfAbsent(file, list)));
        return lists;
    }
}
