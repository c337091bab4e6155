package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import io.weir.cli.CommandFailure;
import io.weir.cli.doctor.Doctor;
import io.weir.cli.setup.SetupFiles;
import io.weir.cli.setup.SetupQuestions;
import io.weir.cli.setup.SetupUndo;
import io.weir.cli.setup.Switchover;
import io.weir.config.setup.Network;
import io.weir.config.setup.Setup;
import io.weir.config.setup.SetupRequest.Part;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(name = "setup", description = """
        Write the configuration files for this host

        Sets up a single load balancer, one of a pair, or one of many with BGP. Missing options are asked for, or \
        derived from this host's addresses and routes. The files are listed before they are written: weir.edn and, \
        as needed, addresses, keepalived.conf, bird.conf, drop-ins for systemd-networkd and a keyring. An existing \
        file is kept with the suffix .old, or .old.2 and so on.

        Examples:
          weir setup --vip 192.0.2.80 --target 10.0.0.1:8080 --target 10.0.0.2:8080
          weir setup --mode full-nat --vip 10.0.0.80 --target 10.0.0.1:8080 --peer 10.0.0.252
          weir setup --vip 192.0.2.80 --target 10.0.0.1:8080 --peer 10.0.0.252 --gateway 10.0.0.254
          weir setup --mode dsr --vip 192.0.2.80 --target 10.0.0.1 --bgp 10.0.0.254 --peer 10.0.0.252
          weir setup --from /etc/keepalived/keepalived.conf --peer 10.0.0.252
          weir setup --undo""")
final class SetupCommand extends CliCommand {

    @Option(names = "--vip", paramLabel = "ADDRESS", description = "The address that clients use; repeatable")
    private List<String> vips = new ArrayList<>();

    @Option(
            names = "--port",
            paramLabel = "PORT",
            description = "The port that clients use, or a range; repeatable (default: 80)")
    private List<String> ports = new ArrayList<>();

    @Option(names = "--udp", description = "The service uses UDP instead of TCP")
    private boolean udp;

    @Option(
            names = {"-t", "--target"},
            paramLabel = "IP:PORT",
            description = "A backend; repeatable. Without a port, the client's destination port is used")
    private List<String> targets = new ArrayList<>();

    @Option(names = "--name", paramLabel = "NAME", description = "The name of the service (default: web)")
    private String name = "web";

    @Option(
            names = {"-i", "--interface"},
            paramLabel = "IFACE",
            description = "The interface towards the clients (default: the one in the VIP's network)")
    private @Nullable String clients;

    @Option(
            names = "--peer",
            paramLabel = "ADDRESS",
            description =
                    "The fixed address of the other load balancer of a pair; repeatable with --bgp; 'none' for a single node")
    private List<String> peers = new ArrayList<>();

    @Option(
            names = "--gateway",
            paramLabel = "ADDRESS",
            description =
                    "The default gateway of a pair's backends, which moves with the VIPs; one for each address family")
    private List<String> gateways = new ArrayList<>();

    @Option(names = "--mode", paramLabel = "MODE", description = """
            nat: backends see the client's address and must reply through this host (default); full-nat: backends \
            need no change; dsr: backends have the VIP and reply directly""")
    private String mode = "nat";

    @Option(names = "--source-address", paramLabel = "ADDRESS", description = """
            With full-nat or --from, the source address that backends see; repeatable (default: the VIP, or this \
            host's address). With --bgp, write this node's address in an unused prefix, as in 10.9.0.1/28, so that \
            connections survive the node""")
    private List<String> sources = new ArrayList<>();

    @Option(names = "--unicast", description = "Send VRRP to the peer's address, for networks without multicast")
    private boolean unicast;

    @Option(
            names = "--shared",
            description = "Keep the configuration as revisions, so that one command changes all nodes")
    private boolean shared;

    @Option(
            names = "--join",
            paramLabel = "ADDRESS",
            description =
                    "Join the cluster of this node and copy its options and keyring; 'weir cluster invite' prints the command")
    private @Nullable String join;

    @Mixin
    private final TokenOptions token = new TokenOptions();

    @Option(names = "--from", paramLabel = "FILE", description = """
            Replace the keepalived, HAProxy or nginx that uses this file, and import its services. With --join, the \
            services come from the cluster""")
    private @Nullable Path from;

    @Option(names = "--undo", description = "Restore the files and services that this command changed")
    private boolean undo;

    @Mixin
    private final BgpOptions bgp = new BgpOptions();

    @Mixin
    private final CloudOptions cloud = new CloudOptions();

    @Option(
            names = "--etc",
            paramLabel = "DIR",
            description = "Use this directory in place of /etc. The paths inside the files still begin with /etc")
    private Path etc = Path.of("/etc");

    @Option(names = "--diff", description = "Show every changed line instead of the summary")
    private boolean diff;

    @Option(names = "--dry-run", description = "Show the changes without writing them")
    private boolean dryRun;

    @Option(names = "--yes", description = "Do not ask for confirmation")
    private boolean yes;

    @Override
    void run() {
        if (undo) {
            undo();
        } else if (join != null || token.isGiven()) {
            join();
        } else if (from != null) {
            switchOver(from);
        } else {
            setUpFromScratch();
        }
    }

    private void setUpFromScratch() {
        Setup setup = build();
        SetupFiles files = new SetupFiles(etc, setup);
        files.requireValid(services());
        setup.sourceWarnings().forEach(out()::println);
        setup.timerAdvice().ifPresent(out()::println);
        write(files, nextSteps(setup, true));
    }

    private Setup build() {
        var fixed = new SetupQuestions.FixedOptions(
                validName(),
                unicast,
                parseEnum("--mode", mode.replaceFirst("^:", ""), Mode.values()),
                BgpOptions.addresses(sources),
                bgp.peering(peers.stream().skip(1).toList(), sources),
                cloud.cloud());
        Setup setup = new SetupQuestions(services(), out(), fixed, options())
                .setup(draft -> new SetupFiles(etc, draft).requireValid(services()));
        return shared ? setup.withRevisions() : setup;
    }

    private void write(SetupFiles files, List<String> nextSteps) {
        (diff || dryRun ? files.diff() : files.summary()).forEach(out()::println);
        files.warnings().forEach(out()::println);
        if (!diff && !dryRun && !yes && files.isChanged()) {
            out().println("--diff shows every line that changes.");
        }
        if (dryRun && join != null) {
            out().println("This dry run has used up the token: run 'weir cluster invite' again before you join.");
        }
        out().flush();
        if (dryRun) {
            return;
        }
        String noTerminal =
                "nothing was written: there is no terminal to confirm on; --yes writes without confirmation";
        if (!files.isChanged()) {
            out().println("the files are up to date");
        } else if (yes || isConfirmed("Write these files?", noTerminal)) {
            files.write(services()).forEach(out()::println);
        } else {
            out().println("nothing was written" + (join == null ? "" : ", but the token is used up"));
            return;
        }
        if (isForThisHost()) {
            Doctor.afterSetup(etc, services()).stream().distinct().forEach(text -> out().println("warning: " + text));
        }
        nextSteps.forEach(out()::println);
    }

    /** Whether setup writes to /etc. Files written elsewhere may be meant for another host. */
    private boolean isForThisHost() {
        return etc.toAbsolutePath().normalize().equals(Path.of("/etc"));
    }

    private void undo() {
        refuseIf(
                hasOptionsOtherThan("undo"),
                "--undo takes only --etc, --dry-run and --yes: leave the other options out");
        SetupUndo setupUndo = new SetupUndo(etc, services());
        setupUndo.plan().forEach(out()::println);
        if (dryRun) {
            return;
        }
        String noTerminal = "nothing was changed, because there is no terminal to confirm on: add --yes";
        if (yes || isConfirmed("Undo the setup?", noTerminal)) {
            setupUndo.run(isForThisHost(), out());
        } else {
            out().println("nothing was changed");
        }
    }

    private void switchOver(Path file) {
        refuseIf(peers.stream().anyMatch(String::isBlank), "--peer is empty: give the other node's address, or none");
        Optional<IpAddress> peer = CommandFailure.parseOption(
                "--peer", () -> peers.stream().findFirst().flatMap(SetupQuestions::peer));
        refuseIf(shared && peer.isEmpty(), "--from with --shared needs the other node: add --peer ADDRESS");
        refuseIf(
                hasOptionsOtherThan("from|peer|shared|source-address") || peers.size() > 1,
                "--from takes the services from its file and keeps the VRRP settings of keepalived.conf. It accepts only"
                        + " --shared, --source-address and one --peer, or --join with a token: leave the other options out");
        var imported = Switchover.read(services(), file, Optional.empty());
        imported.remarks().forEach(out()::println);
        out().flush();
        if (imported.hasBreakingRemarks()) {
            throw CommandFailure.failed(
                    "nothing was written, because something would break: remove those lines from a copy of " + file
                            + ", or edit the output of 'weir import' by hand");
        }
        Switchover switchover = new Switchover(services(), imported, etc);
        List<IpAddress> addresses = SetupQuestions.addresses("--source-address", sources);
        SetupFiles files = switchover.files(peer, shared, addresses);
        files.requireValid(services());
        switchover.checkSources(addresses, peer).forEach(out()::println);
        write(files, switchover.steps(peer, shared));
    }

    private boolean hasOptionsOtherThan(String names) {
        return spec.commandLine().getParseResult().matchedOptions().stream()
                .anyMatch(option -> !option.longestName().matches("--(" + names + "|etc|yes|diff|dry-run|verbose)"));
    }

    private void join() {
        String allowed = "join|token|token-file|" + (from == null ? "interface|source-address" : "from");
        if (join == null || !token.isGiven() || hasOptionsOtherThan(allowed)) {
            throw CommandFailure.usage(
                    "--join needs --token or --token-file, and otherwise accepts only --interface and --source-address, or --from: 'weir cluster invite' on a node of the cluster prints the command");
        }
        // Read the --from file before joining, so that a read error does not waste the single-use join token.
        Optional<Switchover> switchover = Optional.ofNullable(from)
                .map(file -> new Switchover(services(), Switchover.read(services(), file, Optional.empty()), etc));
        List<IpAddress> ownSources = SetupQuestions.addresses("--source-address", BgpOptions.addresses(sources));
        String[] reply = services().join(join, token.read()).split("\0", 2);
        String keyring = reply[0];
        String peerConfig = reply[1];
        if (switchover.isPresent()) {
            SetupFiles files = switchover.get().filesForJoining(peerConfig, keyring);
            files.requireValid(services());
            write(files, switchover.get().stepsAfterJoining());
            return;
        }
        List<String> routed = BgpOptions.joiningSources(peerConfig, ownSources);
        Optional<Setup> setup = Setup.optionsIn(peerConfig).flatMap(options -> setupFromOptions(options, routed));
        String text = Setup.withSources(peerConfig, setup.map(Setup::ownSources).orElse(ownSources));
        SetupFiles files = new SetupFiles(etc, text, Optional.of(keyring));
        setup.ifPresent(files::add);
        files.requireValid(services());
        String advice = "and set keepalived or BIRD up as on the other nodes. In a copy of their keepalived.conf,"
                + " change priority, state and the unicast addresses.";
        List<String> manualSteps = List.of("", "Then, on this host:", "  systemctl restart weir", advice);
        write(files, setup.map(plan -> nextSteps(plan, false)).orElse(manualSteps));
    }

    /**
     * Builds this node's setup from another node's options. Returns empty for a VRRP cluster of more than two nodes,
     * where the operator must set up keepalived by hand.
     */
    private Optional<Setup> setupFromOptions(List<String> options, List<String> routedSources) {
        SetupCommand command = new SetupCommand();
        new picocli.CommandLine(command).setExpandAtFiles(false).parseArgs(options.toArray(String[]::new));
        command.spec = spec;
        command.clients = clients;
        command.sources.addAll(routedSources);
        for (Network.IfAddress local : services().network().addresses()) {
            command.peers.remove(local.address().toString());
        }
        return command.peers.size() == 1 || options.contains("--bgp") ? Optional.of(command.build()) : Optional.empty();
    }

    private Map<Part, List<String>> options() {
        return Map.ofEntries(
                Map.entry(Part.VIPS, vips),
                Map.entry(Part.PORTS, ports),
                Map.entry(Part.PROTOCOL, udp ? List.of("udp") : List.of()),
                Map.entry(Part.TARGETS, targets),
                Map.entry(Part.PEER, peers.stream().limit(1).toList()),
                Map.entry(Part.GATEWAYS, gateways),
                Map.entry(Part.INTERFACE, Stream.ofNullable(clients).toList()));
    }

    private String validName() {
        refuseIf(
                !name.matches("[A-Za-z0-9._-]{1,60}"),
                "--name: '" + name + "' is not a valid name; write 1 to 60 of A-Z a-z 0-9 . _ -");
        return name;
    }

    private List<String> nextSteps(Setup setup, boolean isFirst) {
        List<String> steps = new ArrayList<>(List.of("", "Then, on this host:"));
        setup.missingAddresses()
                .forEach(address -> steps.add("  ip address add " + address
                        + "    # unless it is routed to this host; also needed after a reboot"));
        String restart = setup.birdConfig().isPresent()
                ? "  usermod -aG bird weir && systemctl restart weir bird"
                : "  systemctl restart weir" + (setup.request().peer().isPresent() ? " keepalived" : "");
        steps.add(restart);
        Optional<String> peerOptions = setup.peerOptions().filter(_ -> isFirst);
        if (peerOptions.isPresent() && shared) {
            steps.add("  weir cluster invite");
            steps.add("and run the command that it prints on the other host, unless you already have.");
        } else if (peerOptions.isPresent()) {
            steps.add(SetupFiles.copyKeyringCommand(etc, setup.request().peer().orElseThrow()));
            steps.add("and on the other host, unless it is already set up:");
            steps.add("  weir setup " + peerOptions.get() + " --yes");
            steps.add(restart);
        }
        steps.addAll(setup.networkNotes());
        if (setup.request().mode() == Mode.DSR) {
            steps.add("'weir backend PROXY' prints what each backend needs.");
        }
        steps.add("'weir doctor' checks the path between clients and backends.");
        return steps;
    }
}
