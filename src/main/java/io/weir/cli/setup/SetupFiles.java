package io.weir.cli.setup;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.Configuration;
import io.weir.cli.ExitCode;
import io.weir.config.importer.Dialect;
import io.weir.config.setup.Setup;
import io.weir.config.setup.SourceWarnings;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

public final class SetupFiles {

    private static final int KEY_BYTES = 32;

    private final List<Draft> drafts = new ArrayList<>();
    private final NetworkdDropIns dropIns;
    private final Path etc;
    private final Path keyring;
    private final Optional<String> keys;
    private final List<String> warnings = new ArrayList<>();
    private boolean needsKey;
    private boolean isKeyringUnreadable;
    private List<IpAddress> fixedAddresses = List.of();
    private Optional<String> replacedProgram = Optional.empty();

    private record Draft(Path path, String text) {

        Optional<Path> backupPath() {
            return Optional.of(path).filter(Files::exists).map(SetupHost::backupPath);
        }

        String summary() {
            return backupPath()
                    .map(backup -> "replace " + path + ", and keep the current file as " + backup.getFileName())
                    .orElse("create " + path);
        }

        boolean isChanged() {
            try {
                return !Files.readString(path).equals(text);
            } catch (IOException missingOrUnreadable) {
                return true;
            }
        }
    }

    public SetupFiles(Path etc, Setup setup) {
        this(etc, setup.configuration(), Optional.empty());
        add(setup);
        setup.request().peer().ifPresent(_ -> addKeyring(SetupHost.SERVICE_GROUP));
    }

    /** @param keys the keyring of the cluster that this host joins */
    public SetupFiles(Path etc, String configuration, Optional<String> keys) {
        this.dropIns = new NetworkdDropIns(etc);
        this.etc = etc;
        this.keyring = etc.resolve("weir/keyring");
        this.keys = keys;
        this.needsKey = keys.isPresent();
        drafts.add(new Draft(etc.resolve("weir/weir.edn"), configuration));
    }

    public void add(Setup setup) {
        setup.keepalivedConfig().ifPresent(this::addKeepalived);
        setup.birdConfig().ifPresent(text -> {
            drafts.add(new Draft(SetupHost.birdFile(etc), text));
            dropIns.keepRoutes();
        });
        Path file = AddressFile.path(etc);
        List<String> addresses = setup.addressesToAdd(AddressFile.read(file));
        if (!addresses.isEmpty() || Files.exists(file)) {
            drafts.add(new Draft(file, AddressFile.text(addresses)));
        }
        dropIns.add(addresses);
    }

    void addKeepalived(String text) {
        drafts.add(new Draft(etc.resolve("keepalived/keepalived.conf"), text));
        dropIns.keepAddressesOf(text);
    }

    /** Plans to create the keyring file if it is missing, or to give the service read access to an existing one. */
    public void addKeyring(String serviceGroup) {
        needsKey = !Files.exists(keyring);
        try {
            PosixFileAttributes attributes = Files.readAttributes(keyring, PosixFileAttributes.class);
            isKeyringUnreadable = !attributes.group().equals(SetupHost.group(serviceGroup))
                    || !attributes.permissions().contains(PosixFilePermission.GROUP_READ);
        } catch (IOException absent) {
            isKeyringUnreadable = false; // the keyring or group doesn't exist yet
        }
    }

    /**
     * Records that Weir replaces another load balancer.
     *
     * @param fixedAddresses this host's static addresses. Setup warns if a proxy uses one of them, because both nodes
     *     would have that address after a failover
     */
    SetupFiles replacing(Dialect replaced, List<IpAddress> fixedAddresses) {
        this.replacedProgram = Optional.of(replaced.program());
        this.fixedAddresses = fixedAddresses;
        return this;
    }

    public static String copyKeyringCommand(Path etc, IpAddress peer) {
        return "  scp -p " + etc.resolve("weir/keyring") + " root@" + peer.beforePort() + ":/etc/weir/";
    }

    public void requireValid(CommandServices services) {
        Draft configuration = drafts.getFirst();
        try {
            Path tempFile = Files.createTempFile("weir", ".edn");
            String name = configuration.path().toString();
            List<String> errors = new ArrayList<>(problems(services, tempFile, configuration.text()));
            if (!errors.isEmpty()) {
                errors.replaceAll(line -> line.replace(tempFile.toString(), name));
                errors.addFirst("nothing was written, because the configuration is invalid:");
                throw new CommandFailure(ExitCode.USAGE, errors);
            }
        } catch (IOException e) {
            throw CommandFailure.failed("cannot write a temporary file: " + e.getMessage(), e);
        }
    }

    private List<String> problems(CommandServices services, Path temporary, String text) throws IOException {
        try {
            Configuration loaded = services.load(Files.writeString(temporary, text));
            findWarnings(services, loaded.desired());
            return Stream.concat(loaded.errors().stream(), sourceConflicts(loaded.desired()))
                    .toList();
        } catch (CommandFailure e) {
            return e.problems();
        } finally {
            temporary.toFile().delete();
        }
    }

    /** Returns an error for each source NAT address that belongs to a backend, as that would be an address conflict. */
    private Stream<String> sourceConflicts(Desired desired) {
        if (!servesImportedFile()) {
            return Stream.empty();
        }
        return desired.proxies().stream()
                .flatMap(Proxy::fixedEndpoints)
                .map(Endpoint::address)
                .filter(desired.settings().sourceAddresses()::contains)
                .distinct()
                .map(address -> "--source-address: " + address + " belongs to a backend: name a free address");
    }

    /** Whether Weir will run a configuration imported from another load balancer. */
    private boolean servesImportedFile() {
        return replacedProgram.isPresent() && keys.isEmpty();
    }

    private void findWarnings(CommandServices services, Desired desired) {
        warnings.clear();
        Path file = drafts.getFirst().path();
        if (servesImportedFile()) {
            services.risksOnHost(desired).forEach(risk -> warnings.add("warning: " + risk));
        }
        warnings.addAll(SourceWarnings.outsideSubnet(desired, services.network()));
        List<IpAddress> defaultSources = desired.settings().sourceAddresses();
        for (Proxy proxy : desired.proxies()) {
            if (servesImportedFile()
                    && !proxy.sourceAddresses(desired.settings()).containsAll(defaultSources)) {
                warnings.add("warning: --source-address does not apply to " + proxy.name()
                        + (proxy.translatesSource()
                                ? ", which has its own :source-addresses: remove them from " + file
                                : ", which does not use full NAT"));
            }
            Stream.concat(proxy.listen().addresses().stream(), proxy.sourceAddresses(desired.settings()).stream())
                    .filter(fixedAddresses::contains)
                    .distinct()
                    .forEach(address -> warnings.add("warning: " + proxy.name() + " uses " + address + ", a fixed"
                            + " address of this host. With --shared, the other host adds it too while it is the master."
                            + " Before the start, replace it in " + file
                            + " with a free address, or set up without --shared"));
        }
        if (!desired.proxies().isEmpty() && services.hasStoredRevision(desired.settings())) {
            warnings.add("warning: this host has stored revisions, so the node starts with the last of them, and not"
                    + " with the proxies of the new file. To serve these, run after the start: weir apply " + file);
        }
    }

    /** Returns the warnings that {@link #requireValid} has found. */
    public List<String> warnings() {
        return List.copyOf(warnings);
    }

    public boolean isChanged() {
        return needsKey || isKeyringUnreadable || changed().findAny().isPresent();
    }

    private Stream<Draft> changed() {
        List<Draft> all = new ArrayList<>(drafts);
        dropIns.files().forEach((path, text) -> all.add(new Draft(path, text)));
        return all.stream().filter(Draft::isChanged);
    }

    public List<String> summary() {
        return withKeyring("write ", changed().map(Draft::summary));
    }

    public List<String> diff() {
        return withKeyring("+++ ", changed().flatMap(draft -> diff(draft).stream()));
    }

    private List<String> withKeyring(String prefix, Stream<String> otherFiles) {
        List<String> lines = new ArrayList<>(otherFiles.toList());
        if (needsKey) {
            String content = keys.isPresent() ? "the keys of the cluster" : "a new key, which all load balancers need";
            lines.add(prefix + keyring + ": " + content);
        }
        if (isKeyringUnreadable) {
            lines.add("    " + keyring + ": unchanged, but made readable for the service");
        }
        return lines;
    }

    private static List<String> diff(Draft draft) {
        String oldFile = Files.exists(draft.path()) ? draft.path().toString() : "/dev/null";
        try {
            String newFile = draft.path().toString();
            Process diff = new ProcessBuilder("diff", "-u", "--label", oldFile, "--label", newFile, oldFile, "-")
                    .redirectErrorStream(true)
                    .start();
            try (var input = diff.outputWriter(StandardCharsets.UTF_8)) {
                input.write(draft.text());
            }
            return diff.inputReader(StandardCharsets.UTF_8).readAllLines();
        } catch (IOException e) {
            throw CommandFailure.failed("cannot run diff: install diffutils", e);
        }
    }

    private String readKeyring() {
        try {
            return Files.readString(keyring);
        } catch (IOException e) {
            throw CommandFailure.failed("cannot read " + keyring + ": run it as root", e);
        }
    }

    /** Writes the files, and returns a one-line message about each. */
    public List<String> write(CommandServices services) {
        List<String> messages = new ArrayList<>();
        SetupRecord record = new SetupRecord(etc, services);
        changed().forEach(draft -> {
            Optional<Path> backup = draft.backupPath();
            services.writeConfig(draft.path(), draft.text());
            record.add(draft.path(), backup, replacedProgram);
            messages.add("wrote " + draft.path());
        });
        if (needsKey) {
            byte[] key = new byte[KEY_BYTES];
            new SecureRandom().nextBytes(key);
            Draft draft = new Draft(keyring, keys.orElse(Base64.getEncoder().encodeToString(key) + "\n"));
            boolean isChanged = draft.isChanged();
            Optional<Path> backup = draft.backupPath();
            services.writeSecret(keyring, draft.text());
            if (isChanged) {
                record.add(keyring, backup, replacedProgram);
            }
            messages.add("wrote " + keyring);
        }
        if (isKeyringUnreadable) {
            services.writeSecret(keyring, readKeyring());
            messages.add("gave the service read access to " + keyring);
        }
        return messages;
    }
}
