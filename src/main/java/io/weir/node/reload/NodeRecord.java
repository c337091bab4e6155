package io.weir.node.reload;

import io.weir.config.ConfigException;
import io.weir.config.DamagedFile;
import io.weir.linux.files.LineFile;
import io.weir.linux.files.OwnFiles;
import io.weir.model.AdminApi;
import io.weir.model.IpAddress;
import io.weir.model.NodeLocation;
import io.weir.node.host.PinLock;
import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Properties;
import java.util.stream.Stream;

/**
 * A file that lets the command line find a running node even if the configuration file is invalid or unreadable. It
 * contains the configuration file's path, the pin path and the admin API's address. It contains no API key, so all
 * users may read it.
 */
public final class NodeRecord {

    private static final String SUFFIX = ".node";

    private NodeRecord() {}

    static Path pathFor(Path reloadRecord) {
        return reloadRecord.resolveSibling(reloadRecord.getFileName() + SUFFIX);
    }

    public static void write(Optional<Path> source, NodeLocation node) {
        AdminApi admin = node.adminApi();
        Properties values = new Properties();
        values.setProperty("enabled", String.valueOf(admin.enabled()));
        values.setProperty("bind", admin.bind().toString());
        values.setProperty("port", String.valueOf(admin.port()));
        put(values, "source", source);
        put(values, "pin-path", Optional.of(node.pinPath()));
        put(values, "api-key-file", admin.apiKeyFile());
        put(values, "read-only-key-file", admin.readOnlyKeyFile());
        put(values, "tls-cert", admin.tls().map(AdminApi.Tls::certificate));
        put(values, "tls-key", admin.tls().map(AdminApi.Tls::key));
        StringWriter text = new StringWriter();
        try {
            values.store(text, null);
        } catch (IOException impossible) {
            throw new UncheckedIOException(impossible);
        }
        lineFile(pathFor(ReloadRecord.of(node.pinPath())))
                .tryWrite(
                        text.toString().lines().toList(), "commands cannot find this node from its configuration file");
    }

    private static LineFile lineFile(Path path) {
        return new LineFile(path, OwnFiles.FOR_ALL, 64 << 10);
    }

    private static void put(Properties values, String name, Optional<Path> path) {
        path.ifPresent(file ->
                values.setProperty(name, file.toAbsolutePath().normalize().toString()));
    }

    private static Optional<Path> path(Properties values, String name) {
        return Optional.ofNullable(values.getProperty(name)).map(Path::of);
    }

    /**
     * Returns the pin path and admin API of the node that runs this configuration file. If no such node is running,
     * takes both settings from the file itself, even if the file has errors.
     */
    public static Optional<NodeLocation> find(Path source) {
        Optional<NodeLocation> configured = DamagedFile.location(source);
        return findRunning(source, configured.flatMap(node -> node.adminApi().apiKey()))
                .or(() -> configured);
    }

    static Optional<NodeLocation> findRunning(Path source, Optional<String> key) {
        try (Stream<Path> files = Files.list(OwnFiles.RUN_DIR)) {
            return files.filter(file -> file.toString().endsWith(SUFFIX))
                    .flatMap(file -> read(file, source, key).stream())
                    .filter(node -> PinLock.holderPid(node.pinPath()).isPresent())
                    .findFirst()
                    .map(NodeRecord::withApiKeys);
        } catch (IOException noDirectory) {
            return Optional.empty();
        }
    }

    private static Optional<NodeLocation> read(Path file, Path source, Optional<String> key) {
        try {
            Properties values = new Properties();
            values.load(new StringReader(lineFile(file).text()));
            AdminApi admin = new AdminApi(
                    Boolean.parseBoolean(values.getProperty("enabled")),
                    IpAddress.parse(values.getProperty("bind", "")),
                    Integer.parseInt(values.getProperty("port", "")),
                    key,
                    path(values, "api-key-file"),
                    path(values, "read-only-key-file"),
                    path(values, "tls-cert")
                            .flatMap(cert -> path(values, "tls-key").map(secret -> new AdminApi.Tls(cert, secret))),
                    Optional.empty());
            Optional<Path> recorded = path(values, "source");
            boolean isSame = recorded.isPresent()
                    && Files.isSameFile(recorded.get(), source.toAbsolutePath().normalize());
            return isSame ? path(values, "pin-path").map(pins -> new NodeLocation(pins, admin)) : Optional.empty();
        } catch (IOException | IllegalArgumentException damaged) {
            return Optional.empty();
        }
    }

    /** Adds the API keys from the node's saved configuration, which only root and the node's user may read. */
    private static NodeLocation withApiKeys(NodeLocation node) {
        try {
            return NodeLocation.of(
                    RunningConfig.fromRecord(node.pinPath()).desired().settings());
        } catch (ConfigException notPermitted) {
            return node;
        }
    }
}
