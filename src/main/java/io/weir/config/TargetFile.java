// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import io.weir.config.keys.TargetKeys;
import io.weir.config.schema.AddressText;
import io.weir.config.schema.HostName;
import io.weir.config.schema.Kind;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.KeyFile;
import io.weir.model.PortRange;
import io.weir.model.SavedText;
import io.weir.model.Target;
import io.weir.model.TargetSource;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Reads a file of targets: the JSON of Prometheus's file-based discovery, or one {@code host:port} on each line. Errors
 * do not quote the content, because the configuration may name a secret file by mistake.
 */
public final class TargetFile {

    private static final int MAX_BYTES = 4 << 20;
    private static final String HINT = "write [{\"targets\": [\"10.0.0.1:80\"], \"labels\": {\"weight\": \"50\"}}]";

    /** Matches the start of a JSON file. The "[" of an IPv6 target, as in {@code [2001:db8::1]:80}, does not match. */
    private static final Pattern JSON = Pattern.compile("\\s*+(\\{|\\[(?![0-9A-Fa-f:]))");

    private static final Pattern HOST_PORT = Pattern.compile("([^:]*[A-Za-z][^:]*):([1-9][0-9]{0,4})");

    private final Path file;
    private final List<Target> targets = new ArrayList<>();

    private TargetFile(Path file) {
        this.file = file;
    }

    public static final class InvalidFileException extends Exception {
        private static final long serialVersionUID = 1L;

        private InvalidFileException(String message) {
            super(message);
        }
    }

    /** Resolves a path against the configuration file's directory if known, or else the working directory. */
    public static Path path(String location, Optional<Path> configuration) {
        return configuration
                .map(file -> file.toAbsolutePath().normalize().resolveSibling(location))
                .orElseGet(() -> Path.of(location).toAbsolutePath());
    }

    /** Returns the error message for a host name, SRV name or target file that resolves to no address. */
    public static String unresolvedError(String host) {
        return TargetSource.parse(host)
                .map(source -> source.kind() == TargetSource.Kind.FILE
                        ? "no targets can be read from " + source.location()
                                + ": 'weir check' shows why; write the file first, or add :optional true"
                        : "no SRV record with an address is known for " + source.location()
                                + ": correct the name, or add it to DNS")
                .orElse("no address is known for " + host + ": correct the name, or add it to DNS");
    }

    /**
     * Returns the targets in file order. A file with no targets must contain {@code []}.
     *
     * @param knownPorts the ports from the previous read, used to detect a truncated last line, such as 8080 cut to 80
     */
    public static List<Target> read(Path file, Set<Integer> knownPorts) throws InvalidFileException {
        TargetFile reader = new TargetFile(file);
        String text = reader.text();
        if (JSON.matcher(text).lookingAt()) {
            reader.readJson(text);
        } else {
            reader.readLines(text, knownPorts);
        }
        return List.copyOf(reader.targets);
    }

    private String text() throws InvalidFileException {
        try {
            // Accept only regular files, because opening a FIFO would block.
            if (!Files.readAttributes(file, BasicFileAttributes.class).isRegularFile()) {
                throw new InvalidFileException(file + " is not a regular file: write the targets to one");
            }
            try (InputStream in = Files.newInputStream(file)) {
                byte[] bytes = in.readNBytes(MAX_BYTES + 1);
                if (bytes.length > MAX_BYTES) {
                    throw new InvalidFileException(
                            file + " is larger than " + (MAX_BYTES >> 20) + " MiB: leave out labels and comments");
                }
                return SavedText.decodeOrLatin1(bytes);
            }
        } catch (IOException unreadable) {
            throw new InvalidFileException("cannot read " + file + " (" + KeyFile.reason(unreadable)
                    + "): write the file, and let weir's user read it");
        }
    }

    private void readLines(String text, Set<Integer> knownPorts) throws InvalidFileException {
        int lineNo = 0;
        boolean endsWithPort = false;
        boolean hasEmptyList = false;
        for (String line : (Iterable<String>) text.lines()::iterator) {
            lineNo++;
            int comment = line.indexOf('#');
            String entry = (comment < 0 ? line : line.substring(0, comment)).strip();
            endsWithPort = !entry.isEmpty() && comment < 0 && text.endsWith(entry);
            if (entry.equals("[]") && targets.isEmpty()) {
                hasEmptyList = true;
            } else if (!entry.isEmpty()) {
                if (hasEmptyList) {
                    throw invalid(lineNo, "follows the empty list []: remove one of them");
                }
                add(entry, lineNo);
            }
        }
        if (hasEmptyList) {
            return;
        }
        if (targets.isEmpty()) {
            throw new InvalidFileException(
                    file + " is empty: write one host:port on each line, or [] if there is no target");
        }
        // Reject a file that looks half written: it has no final newline, and its last port looks cut off. Both signs
        // are required, because many programs omit the final newline.
        if (endsWithPort && mayBeTruncated(knownPorts)) {
            throw invalid(lineNo, "has no newline, so its port may be cut short: add a newline at the end of the file");
        }
    }

    /** Whether the file's last port looks cut off, such as 80 when other targets use 8080. */
    private boolean mayBeTruncated(Set<Integer> knownPorts) {
        String last = String.valueOf(targets.getLast().destination().port());
        return Stream.concat(
                        knownPorts.stream(),
                        targets.stream().map(target -> target.destination().port()))
                .map(String::valueOf)
                .anyMatch(port -> port.length() > last.length() && port.startsWith(last));
    }

    private void readJson(String text) throws InvalidFileException {
        try (JsonParser json = new JsonFactory().createParser(text)) {
            json.enable(JsonParser.Feature.STRICT_DUPLICATE_DETECTION);
            require(json.nextToken() == JsonToken.START_ARRAY, json, "is not the start of a JSON list: " + HINT);
            while (json.nextToken() != JsonToken.END_ARRAY) {
                readGroup(json);
            }
            require(json.nextToken() == null, json, "follows the end of the list: remove it");
        } catch (IOException malformed) {
            int line = malformed instanceof JsonProcessingException error && error.getLocation() != null
                    ? error.getLocation().getLineNr()
                    : 1;
            throw invalid(
                    line,
                    "is not valid JSON, or is cut short: correct it, and replace the file only by renaming a complete one");
        }
    }

    private void readGroup(JsonParser json) throws IOException, InvalidFileException {
        require(json.currentToken() == JsonToken.START_OBJECT, json, "has a list item that is not an object: " + HINT);
        int first = targets.size();
        int weight = TargetKeys.DEFAULT_WEIGHT;
        boolean hasTargets = false;
        while (json.nextToken() == JsonToken.FIELD_NAME) {
            String key = json.currentName();
            JsonToken value = json.nextToken();
            if (key.equals("targets") && value == JsonToken.START_ARRAY) {
                hasTargets = true;
                while (json.nextToken() != JsonToken.END_ARRAY) {
                    add(json.getText().strip(), json.currentTokenLocation().getLineNr());
                }
            } else if (key.equals("labels") && value == JsonToken.START_OBJECT) {
                weight = readWeight(json);
            } else {
                boolean hasNullLabels = key.equals("labels") && value == JsonToken.VALUE_NULL;
                require(hasNullLabels, json, "has an unknown key, or a value of the wrong type: " + HINT);
            }
        }
        require(hasTargets, json, "ends an object without \"targets\": " + HINT);
        for (int i = first; i < targets.size(); i++) {
            targets.set(i, new Target(targets.get(i).destination(), weight, Optional.empty()));
        }
    }

    private int readWeight(JsonParser json) throws IOException, InvalidFileException {
        int weight = TargetKeys.DEFAULT_WEIGHT;
        while (json.nextToken() == JsonToken.FIELD_NAME) {
            boolean isWeight = json.currentName().equalsIgnoreCase("weight");
            json.nextToken();
            if (isWeight) {
                String text = json.getText().strip();
                boolean isValid = text.matches("[0-9]{1,5}(\\.0+)?") && Double.parseDouble(text) <= Target.MAX_WEIGHT;
                require(isValid, json, "has an invalid weight: write a whole number from 0 to " + Target.MAX_WEIGHT);
                weight = (int) Double.parseDouble(text);
            }
            json.skipChildren();
        }
        return weight;
    }

    private void add(String entry, int line) throws InvalidFileException {
        if (targets.size() == Group.MAX_TARGETS) {
            throw invalid(line, "exceeds the limit of " + Group.MAX_TARGETS + " targets: list fewer");
        }
        Destination destination;
        try {
            destination = destination(entry);
        } catch (IllegalArgumentException malformed) {
            throw invalid(
                    line, "has an invalid target: write 10.0.0.1:8080, [2001:db8::1]:8080 or db.example.com:5432");
        }
        if (destination instanceof Destination.Fixed(Endpoint endpoint)
                && (!Kind.isUnicast(endpoint.address()) || endpoint.address().isLinkLocal())) {
            throw invalid(line, "has a link-local, multicast, broadcast or unspecified address: remove it");
        }
        targets.add(new Target(destination, TargetKeys.DEFAULT_WEIGHT, Optional.empty()));
    }

    private static Destination destination(String entry) {
        Matcher named = HOST_PORT.matcher(entry);
        if (entry.length() > Destination.MAX_HOST_LENGTH + ".:65535".length()) {
            throw new IllegalArgumentException("too long");
        }
        if (!named.matches()
                || AddressText.isMistyped(named.group(1))
                || Integer.parseInt(named.group(2)) > PortRange.MAX_PORT) {
            return new Destination.Fixed(Endpoint.parse(entry));
        }
        return new Destination.Named(HostName.parse(named.group(1)), Integer.parseInt(named.group(2)), Duration.ZERO);
    }

    private void require(boolean condition, JsonParser json, String problem) throws InvalidFileException {
        if (!condition) {
            throw invalid(json.currentTokenLocation().getLineNr(), problem);
        }
    }

    private InvalidFileException invalid(int line, String problem) {
        return new InvalidFileException(file + ": line " + line + " " + problem);
    }
}
