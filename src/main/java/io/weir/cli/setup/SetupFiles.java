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
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The files that {@code weir setup} creates. This class compares them with the existing files, and writes them. */
public final class SetupFiles {

    private static final int KEY_BYTES = 32;

    private final List<Draft> drafts = new ArrayList<>();
    private final NetworkdDropIns dropIns;
    private final Path etc;
    private final Path keyring;
    private final Optional<String> keys;
    private final boolean needsKey;
    private final boolean isKeyringDenied;
    private final List<String> warnings = new ArrayList<>();
    private List<IpAddress> fixedAddresses = List.of();
    private Optional<String> replacedProgram = Optional.empty();

    private record Draft(Path path, String text) {

        /** The path for the backup of the existing file; empty if there is no such file. */
        Optional<Path> futureCopy() {
            return Optional.of(path).filter(Files::exists).map(SetupHost::copyPath);
        }

        boolean isChanged() {
            try {
                return !Files.exists(path) || !Files.readString(path).equals(text);
            } catch (IOException unreadable) {
                return true;
            }
        }
    }

    public SetupFiles(Path etc, Setup setup) {
        this(etc, setup, SetupHost.SERVICE_GROUP);
    }

    public SetupFiles(Path etc, Setup setup, String serviceGroup) {
        this(etc, setup.configuration(), Optional.of(setup), Optional.empty(), serviceGroup);
    }

    /** Prepares the files for joining a cluster. Without a setup, there are no keepalived and BIRD files. */
    public SetupFiles(Path etc, String configuration, Optional<Setup> setup, String keys) {
        this(etc, configuration, setup, Optional.of(keys), SetupHost.SERVICE_GROUP);
    }

    private SetupFiles(
            Path etc, String configuration, Optional<Setup> setup, Optional<String> keys, String serviceGroup) {
        boolean hasPeer = setup.flatMap(own -> own.request().peer()).isPresent();
        this(etc, configuration, setup.flatMap(Setup::keepalived), hasPeer, keys, serviceGroup);
        setup.flatMap(Setup::bird).ifPresent(text -> {
            drafts.add(new Draft(SetupHost.birdFile(etc), text));
            dropIns.keepRoutes();
        });
        setup.ifPresent(own -> {
            Path file = AddressFile.in(etc);
            List<String> addresses = own.addressesToAdd(AddressFile.read(file));
            if (!addresses.isEmpty() || Files.exists(file)) {
                drafts.add(new Draft(file, AddressFile.text(addresses)));
            }
            dropIns.add(addresses);
        });
    }

    SetupFiles(
            Path etc,
            String configuration,
            Optional<String> keepalived,
            boolean hasPeer,
            Optional<String> keys,
            String serviceGroup) {
        drafts.add(new Draft(etc.resolve("weir/weir.edn"), configuration));
        keepalived.ifPresent(text -> drafts.add(new Draft(etc.resolve("keepalived/keepalived.conf"), text)));
        this.dropIns = new NetworkdDropIns(etc);
        keepalived.ifPresent(dropIns::keepAddressesOf);
        this.etc = etc;
        this.keyring = etc.resolve("weir/keyring");
        this.keys = keys;
        boolean usesLocalKeyring = keys.isEmpty() && hasPeer;
        this.needsKey = keys.isPresent() || (usesLocalKeyring && !Files.exists(keyring));
        this.isKeyringDenied = usesLocalKeyring && isKeyringDenied(keyring, serviceGroup);
    }

    /**
     * Records that Weir replaces another load balancer on this host.
     *
     * @param fixedAddresses this host's static addresses. Using one as a VIP is risky: when the peer becomes VRRP
     *     master, both hosts would have the address.
     */
    SetupFiles replacing(Dialect replaced, List<IpAddress> fixedAddresses) {
        this.replacedProgram = Optional.of(replaced.program());
        this.fixedAddresses = fixedAddresses;
        return this;
    }

    public static String copyKeyringCommand(Path etc, IpAddress peer) {
        return "  scp -p " + etc.resolve("weir/keyring") + " root@" + peer.beforePort() + ":/etc/weir/";
    }

    /** Whether the keyring is unreadable for the service's group, for example after root copied the file here. */
    private static boolean isKeyringDenied(Path file, String serviceGroup) {
        try {
            GroupPrincipal group = SetupHost.group(serviceGroup);
            PosixFileAttributes attributes = Files.readAttributes(file, PosixFileAttributes.class);
            return !attributes.group().equals(group)
                    || !attributes.permissions().contains(PosixFilePermission.GROUP_READ);
        } catch (IOException absent) {
            return false; // the file or the service's group does not exist
        }
    }

    /** Validates the new configuration as {@code weir check} does, and throws {@link CommandFailure} on errors. */
    public void requireValid(CommandServices services) {
        Draft configuration = drafts.getFirst();
        Path trial = null;
        try {
            trial = Files.createTempFile("weir", ".edn");
            Files.writeString(trial, configuration.text());
            List<String> errors = new ArrayList<>(problems(services, trial));
            if (!errors.isEmpty()) {
                String name = trial.toString();
                errors.replaceAll(
                        line -> line.replace(name, configuration.path().toString()));
                errors.addFirst("nothing was written, because the configuration is invalid:");
                throw new CommandFailure(ExitCode.USAGE, errors);
            }
        } catch (IOException e) {
            throw CommandFailure.failed("cannot write a temporary file: " + e.getMessage(), e);
        } finally {
            if (trial != null) {
                trial.toFile().delete();
            }
        }
    }

    private List<String> problems(CommandServices services, Path file) {
        try {
            Configuration read = services.load(file);
            findWarnings(services, read.desired());
            return Stream.concat(read.refusals().stream(), sourcesOfBackends(read.desired()))
                    .toList();
        } catch (CommandFailure refused) {
            return refused.problems();
        }
    }

    /** Reports source addresses that belong to a backend. The VRRP master's ARP would make that backend unreachable. */
    private Stream<String> sourcesOfBackends(Desired desired) {
        return desired.proxies().stream()
                .filter(_ -> servesImportedFile())
                .flatMap(Proxy::fixedEndpoints)
                .map(Endpoint::address)
                .filter(desired.settings().sourceAddresses()::contains)
                .distinct()
                .map(address -> "--source-address: " + address + " belongs to a backend: name a free address");
    }

    /** Whether Weir will run the imported file. A host that joins a cluster may get another configuration. */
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
        return needsKey || isKeyringDenied || changed().findAny().isPresent();
    }

    private Stream<Draft> changed() {
        List<Draft> all = new ArrayList<>(drafts);
        dropIns.files().forEach((path, text) -> all.add(new Draft(path, text)));
        return all.stream().filter(Draft::isChanged);
    }

    /** Returns one line for each file that changes. */
    public List<String> summary() {
        List<String> lines = new ArrayList<>();
        changed()
                .forEach(draft -> lines.add(draft.futureCopy()
                        .map(copy -> "replace " + draft.path() + ", and keep the current file as " + copy.getFileName())
                        .orElse("create " + draft.path())));
        return withKeyring("write ", lines);
    }

    /** Returns the changes to the files, in the format of {@code diff -u}. */
    public List<String> difference() {
        List<String> lines = new ArrayList<>();
        changed().forEach(draft -> lines.addAll(difference(draft)));
        return withKeyring("+++ ", lines);
    }

    private List<String> withKeyring(String prefix, List<String> lines) {
        if (needsKey) {
            String content = keys.isPresent() ? "the keys of the cluster" : "a new key, which all load balancers need";
            lines.add(prefix + keyring + ": " + content);
        }
        if (isKeyringDenied) {
            lines.add("    " + keyring + ": unchanged, but made readable for the service");
        }
        return lines;
    }

    private static List<String> difference(Draft draft) {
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

    private String key() {
        try {
            return Files.readString(keyring);
        } catch (IOException e) {
            throw CommandFailure.failed("cannot read " + keyring + ": run it as root", e);
        }
    }

    /** Writes the files, and returns a one-line message for each. */
    public List<String> write(CommandServices services) {
        List<String> written = new ArrayList<>();
        SetupRecord record = SetupRecord.read(etc);
        changed().forEach(draft -> {
            Optional<Path> copy = draft.futureCopy();
            services.writeShared(draft.path(), draft.text());
            record.add(draft.path(), copy, replacedProgram, services);
            written.add("wrote " + draft.path());
        });
        if (needsKey) {
            byte[] key = new byte[KEY_BYTES];
            new SecureRandom().nextBytes(key);
            Draft draft = new Draft(keyring, keys.orElse(Base64.getEncoder().encodeToString(key) + "\n"));
            boolean isChanged = draft.isChanged();
            Optional<Path> copy = draft.futureCopy();
            services.writeSecret(keyring, draft.text());
            if (isChanged) {
                record.add(keyring, copy, replacedProgram, services);
            }
            written.add("wrote " + keyring);
        }
        if (isKeyringDenied) {
            services.writeSecret(keyring, key());
            written.add("gave the service read access to " + keyring);
        }
        return written;
    }
}
