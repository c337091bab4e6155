package io.weir.bench;

import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.Xdp;
import io.weir.stats.Reason;
import io.weir.traffic.FrameSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Measures how many packets per second one processor forwards: UDP packets of 60 bytes from a client through the load
 * balancer to a backend.
 */
final class Forwarding implements Part {

    private static final int CONNECTIONS = 1 << 20;
    private static final List<Integer> FLOWS = List.of(1, 1 << 10, 1 << 17, 1 << 20);

    private static final String DROP = "drop";
    private static final String REDIRECT = "redirect";
    private static final String PROTOTYPE = "prototype";
    private static final String WEIR = "weir";
    private static final String NFTABLES = "nftables";

    private static final double WARM_UP_SECONDS = 0.05;

    @Override
    public String name() {
        return "pps";
    }

    @Override
    public String description() {
        return "UDP of 60 bytes through client, load balancer and backend (namespaces, veth, native XDP); frames of random flows,"
                + " each header written anew; generator, load balancer and sink on one core. 'drop': the frames"
                + " end at the load balancer, which measures only the generator; 'redirect': a minimal XDP program."
                + " Rates are per second of CPU time. Frames come from BPF test runs in live-frame mode or, if the"
                + " kernel refuses that, from an AF_XDP socket behind a veth pair. The load balancer then gets the"
                + " same frames one at a time, and the generator costs more: no result can exceed 'drop', and ratios"
                + " are nearer to 1.";
    }

    @Override
    public List<String> requiredCommands() {
        return List.of("nft", "taskset", "ethtool");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Router router = new Router();
                Generator generator = new Generator()) {
            router.callIn(Router.BALANCER, () -> {
                try (Driver driver = new Driver();
                        WeirTables weir = new WeirTables(CONNECTIONS, router.linkInfo(driver), WeirTables.UDP);
                        Prototype prototype = new Prototype(2 * CONNECTIONS, router.linkInfo(driver), WeirTables.UDP)) {
                    prototype.installFlows(CONNECTIONS);
                    weir.installFlows(Addresses.V4, CONNECTIONS, driver.jiffies());
                    new Measurement(
                                    router,
                                    generator,
                                    Map.of(PROTOTYPE, prototype.xdp(), WEIR, weir.xdp()),
                                    Core.of(0),
                                    effort,
                                    rows)
                            .runAll();
                }
                return true;
            });
        }
    }

    /** Compares Weir's full NAT with nftables masquerading. Must be called in the load balancer's network namespace. */
    static void compareMasquerade(Router router, Driver driver, Effort effort, Consumer<Row> rows) throws Exception {
        try (Generator generator = new Generator();
                WeirTables weir = new WeirTables(CONNECTIONS, router.linkInfo(driver), WeirTables.UDP)) {
            weir.installTranslatedFlows(Addresses.V4, CONNECTIONS, driver.jiffies());
            new Measurement(router, generator, Map.of(WEIR, weir.xdp()), Core.of(0), effort, rows).compareMasquerade();
            weir.requireOnly(Reason.NONE, Reason.NOT_SERVICE);
        }
    }

    /** A measurement that sends its traffic through the given frame generator. */
    private interface SendTask {
        void run(FrameSource source) throws Exception;
    }

    /** Runs the measurements. All its methods must be called in the load balancer's network namespace. */
    private record Measurement(
            Router router,
            Generator generator,
            Map<String, BpfProgram> programs,
            Core core,
            Effort effort,
            Consumer<Row> rows) {

        void runAll() throws Exception {
            router.shell(Router.BALANCER, """
                    nft -f - <<RULES
                    table ip weirbench {
                        chain before { type nat hook prerouting priority dstnat;
                            ip daddr 192.0.2.1 udp dport 80 dnat to 172.16.2.2:8080
                        }
                    }
                    RULES
                    """);
            Map<Integer, Row> forward = new LinkedHashMap<>();
            try (BpfLink _ = attach(Router.BACKEND, "sink", Router.BACKEND_END)) {
                sendFrom(Router.CLIENT, source -> {
                    for (int flows : FLOWS) {
                        Row row = toBackend(source, flows);
                        forward.put(flows, row);
                        rows.accept(row);
                    }
                });
            }
            try (BpfLink _ = attach(Router.CLIENT, "sink", Router.CLIENT_END)) {
                sendFrom(Router.BACKEND, source -> {
                    for (int flows : FLOWS) {
                        rows.accept(toClient(source, flows, forward.get(flows)));
                    }
                });
            }
        }

        /**
         * Compares Weir with nftables masquerading. The rules spread the flows over four target ports, because one
         * target port allows only about 64,000 masqueraded flows.
         */
        void compareMasquerade() throws Exception {
            router.shell(Router.BALANCER, """
                    nft -f - <<RULES
                    table ip weirbench {
                        chain before { type nat hook prerouting priority dstnat;
                            ip daddr 192.0.2.1 udp dport 80 dnat to 172.16.2.2 : numgen inc mod 4 map { 0 : 8080, 1 : 8081, 2 : 8082, 3 : 8083 }
                        }
                        chain after { type nat hook postrouting priority srcnat; ip daddr 172.16.2.2 masquerade; }
                    }
                    RULES
                    """);
            try (BpfLink _ = attach(Router.BACKEND, "sink", Router.BACKEND_END)) {
                sendFrom(Router.CLIENT, source -> {
                    for (int flows : List.of(1 << 10, 1 << 17)) {
                        Row row = measureRow(
                                source,
                                "to the backend, " + flows + " flows",
                                List.of(DROP, WEIR, NFTABLES),
                                flows,
                                request(),
                                true);
                        rows.accept(row.withGoal(Goal.atLeast(
                                "weir / nftables", row.ratio(WEIR, NFTABLES), flows == 1 << 10 ? 1.8 : 1.4)));
                    }
                });
            }
        }

        private Frame request() {
            return Frame.udp(Addresses.V4, true, Addresses.V4.vip(), Addresses.VIP_PORT, Generator.FRAME_BYTES)
                    .withMacs(router.mac(Router.CLIENT_SIDE), Router.parseMac(Router.CLIENT_MAC));
        }

        /**
         * Opens a frame generator in the sender's network namespace, and then runs the measurements in the load
         * balancer's namespace.
         */
        private void sendFrom(String role, SendTask task) throws Exception {
            router.callIn(role, () -> {
                try (FrameSource source = generator.openSource()) {
                    return router.callIn(Router.BALANCER, () -> {
                        task.run(source);
                        return true;
                    });
                }
            });
        }

        private Row toBackend(FrameSource source, int flows) throws Exception {
            int conntrackMax =
                    Integer.parseInt(router.shell(Router.BALANCER, "cat /proc/sys/net/netfilter/nf_conntrack_max")
                            .strip());
            List<String> contenders = new ArrayList<>(List.of(DROP, REDIRECT, PROTOTYPE, WEIR));
            if (flows <= conntrackMax) {
                contenders.add(NFTABLES);
            }
            Row row = measureRow(
                    source,
                    "to the backend, " + flows + (flows == 1 ? " flow" : " flows"),
                    contenders,
                    flows,
                    request(),
                    true);
            if (flows > conntrackMax) {
                row = row.withNote("nftables left out: nf_conntrack_max is " + conntrackMax);
            }
            if (flows != 1 << 10 && flows != 1 << 17) {
                return row;
            }
            return row.withGoal(
                    Goal.atLeast("weir / redirect", row.ratio(WEIR, REDIRECT), flows == 1 << 10 ? 0.8 : 0.5));
        }

        private Row toClient(FrameSource source, int flows, Row forward) throws Exception {
            Frame frame = Frame.udp(
                            Addresses.V4, false, Addresses.V4.target(), Addresses.TARGET_PORT, Generator.FRAME_BYTES)
                    .withMacs(router.mac(Router.SERVER_SIDE), Router.parseMac(Router.BACKEND_MAC));
            Row row = measureRow(
                    source,
                    "to the client, " + flows + (flows == 1 ? " flow" : " flows"),
                    List.of(DROP, REDIRECT, PROTOTYPE, WEIR),
                    flows,
                    frame,
                    false);
            return row.withGoal(
                    Goal.atLeast("to the client / to the backend", row.median(WEIR) / forward.median(WEIR), 0.95));
        }

        private Row measureRow(
                FrameSource source, String name, List<String> contenders, int flows, Frame frame, boolean toBackend)
                throws Exception {
            Map<String, double[]> rates = new LinkedHashMap<>();
            contenders.forEach(contender -> rates.put(contender, new double[effort.trafficRounds()]));
            for (int round = 0; round < effort.trafficRounds(); round++) {
                for (String contender : contenders) {
                    rates.get(contender)[round] = measureOnce(source, contender, flows, frame, toBackend, round == 0);
                }
            }
            Map<String, Samples> values = new LinkedHashMap<>();
            rates.forEach((contender, samples) -> values.put(contender, new Samples(samples)));
            return Row.of(name, "million packets a second", values).withNote(source.description());
        }

        private double measureOnce(
                FrameSource source, String contender, int flows, Frame frame, boolean toBackend, boolean isFirstRound)
                throws Exception {
            String ingressInterface = toBackend ? Router.CLIENT_SIDE : Router.SERVER_SIDE;
            generator.redirectTo(Router.ifindex(toBackend ? Router.SERVER_SIDE : Router.CLIENT_SIDE));
            List<BpfLink> links = new ArrayList<>();
            switch (contender) {
                case DROP -> links.add(generator.attach("sink", ingressInterface));
                case REDIRECT -> links.add(generator.attach("redirect", ingressInterface));
                case PROTOTYPE, WEIR ->
                    links.add(BpfLink.xdp(programs.get(contender), Router.ifindex(ingressInterface), Xdp.Mode.NATIVE));
                default -> {}
            }
            try {
                String role = toBackend ? Router.CLIENT : Router.BACKEND;
                return router.callIn(role, () -> {
                    core.pin();
                    int egressIfindex = Router.ifindex(toBackend ? Router.CLIENT_END : Router.BACKEND_END);
                    if (isFirstRound && contender.equals(NFTABLES)) {
                        // Send one packet per flow first, so that creating conntrack entries is not measured.
                        generator.prepare(Addresses.V4, frame, Driver.FlowOrder.SEQUENCE, flows, egressIfindex);
                        generator.send(source, core, 10, flows);
                    }
                    generator.prepare(
                            Addresses.V4,
                            frame,
                            flows == 1 ? Driver.FlowOrder.SAME : Driver.FlowOrder.RANDOM,
                            flows,
                            egressIfindex);
                    generator.send(source, core, WARM_UP_SECONDS);
                    return generator
                                    .send(source, core, effort.trafficMillis() / 1e3)
                                    .receivedPerSecond()
                            / 1e6;
                });
            } finally {
                links.forEach(BpfLink::close);
            }
        }

        private BpfLink attach(String role, String program, String interfaceName) throws Exception {
            return router.callIn(role, () -> generator.attach(program, interfaceName));
        }
    }
}
