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

    private static final double WARM_SECONDS = 0.05;

    @Override
    public String name() {
        return "pps";
    }

    @Override
    public String method() {
        return "UDP of 60 bytes through client, load balancer and backend (namespaces, veth, native XDP); frames of random flows,"
                + " each header written anew; generator, load balancer and sink on one core. 'drop': the frames"
                + " end at the load balancer, which measures only the generator; 'redirect': a minimal XDP program."
                + " Rates are per second of CPU time. Frames come from BPF test runs in live-frame mode or, if the"
                + " kernel refuses that, from an AF_XDP socket behind a veth pair. The load balancer then gets the"
                + " same frames one at a time, and the generator costs more: no result can exceed 'drop', and ratios"
                + " are nearer to 1.";
    }

    @Override
    public List<String> commands() {
        return List.of("nft", "taskset", "ethtool");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Router router = new Router();
                Generator generator = new Generator()) {
            router.inside(Router.BALANCER, () -> {
                try (Driver clock = new Driver();
                        WeirTables weir = new WeirTables(CONNECTIONS, router.wire(clock), WeirTables.UDP);
                        Prototype prototype = new Prototype(2 * CONNECTIONS, router.wire(clock), WeirTables.UDP)) {
                    prototype.installFlows(CONNECTIONS);
                    weir.installFlows(Addresses.V4, CONNECTIONS, clock.jiffies());
                    new Measurement(
                                    router,
                                    generator,
                                    Map.of(PROTOTYPE, prototype.xdp(), WEIR, weir.xdp()),
                                    Core.of(0),
                                    effort,
                                    rows)
                            .all();
                }
                return true;
            });
        }
    }

    /** Compares Weir's full NAT with nftables masquerading. Must be called in the load balancer's network namespace. */
    static void masquerade(Router router, Driver clock, Effort effort, Consumer<Row> rows) throws Exception {
        try (Generator generator = new Generator();
                WeirTables weir = new WeirTables(CONNECTIONS, router.wire(clock), WeirTables.UDP)) {
            weir.installTranslatedFlows(Addresses.V4, CONNECTIONS, clock.jiffies());
            new Measurement(router, generator, Map.of(WEIR, weir.xdp()), Core.of(0), effort, rows).masquerade();
            weir.requireOnly(Reason.NONE, Reason.NOT_SERVICE);
        }
    }

    /** A measurement that sends its traffic through the given frame generator. */
    private interface Sending {
        void with(FrameSource source) throws Exception;
    }

    /** Runs the measurements. All its methods must be called in the load balancer's network namespace. */
    private record Measurement(
            Router router,
            Generator generator,
            Map<String, BpfProgram> programs,
            Core core,
            Effort effort,
            Consumer<Row> rows) {

        void all() throws Exception {
            router.in(Router.BALANCER, """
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
                from(Router.CLIENT, source -> {
                    for (int flows : FLOWS) {
                        Row row = toBackend(source, flows);
                        forward.put(flows, row);
                        rows.accept(row);
                    }
                });
            }
            try (BpfLink _ = attach(Router.CLIENT, "sink", Router.CLIENT_END)) {
                from(Router.BACKEND, source -> {
                    for (int flows : FLOWS) {
                        rows.accept(toClient(source, flows, forward.get(flows)));
                    }
                });
            }
        }

        /**
         * Compares Weir with nftables masquerading. The nftables rules spread the flows over four target ports. With
         * only one target port, masquerading would run out of source ports, because all flows share one source address.
         */
        void masquerade() throws Exception {
            router.in(Router.BALANCER, """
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
                from(Router.CLIENT, source -> {
                    for (int flows : List.of(1 << 10, 1 << 17)) {
                        Row row = turns(
                                source,
                                "to the backend, " + flows + " flows",
                                List.of(DROP, WEIR, NFTABLES),
                                flows,
                                request(),
                                true);
                        rows.accept(row.with(Goal.atLeast(
                                "weir / nftables", row.ratio(WEIR, NFTABLES), flows == 1 << 10 ? 1.8 : 1.4)));
                    }
                });
            }
        }

        private Frame request() {
            return Frame.udp(Addresses.V4, true, Addresses.V4.vip(), Addresses.VIP_PORT, Generator.FRAME_BYTES)
                    .withMacs(router.mac(Router.CLIENT_SIDE), Router.bytes(Router.CLIENT_MAC));
        }

        /**
         * Opens a frame generator in the sender's network namespace, and then runs the measurements in the load
         * balancer's namespace.
         */
        private void from(String role, Sending turns) throws Exception {
            router.inside(role, () -> {
                try (FrameSource source = generator.source()) {
                    return router.inside(Router.BALANCER, () -> {
                        turns.with(source);
                        return true;
                    });
                }
            });
        }

        private Row toBackend(FrameSource source, int flows) throws Exception {
            int conntrack = Integer.parseInt(router.in(Router.BALANCER, "cat /proc/sys/net/netfilter/nf_conntrack_max")
                    .strip());
            List<String> contenders = new ArrayList<>(List.of(DROP, REDIRECT, PROTOTYPE, WEIR));
            if (flows <= conntrack) {
                contenders.add(NFTABLES);
            }
            Row row = turns(
                    source,
                    "to the backend, " + flows + (flows == 1 ? " flow" : " flows"),
                    contenders,
                    flows,
                    request(),
                    true);
            if (flows > conntrack) {
                row = row.noting("nftables left out: nf_conntrack_max is " + conntrack);
            }
            if (flows != 1 << 10 && flows != 1 << 17) {
                return row;
            }
            return row.with(Goal.atLeast("weir / redirect", row.ratio(WEIR, REDIRECT), flows == 1 << 10 ? 0.8 : 0.5));
        }

        private Row toClient(FrameSource source, int flows, Row forward) throws Exception {
            Frame frame = Frame.udp(
                            Addresses.V4, false, Addresses.V4.target(), Addresses.TARGET_PORT, Generator.FRAME_BYTES)
                    .withMacs(router.mac(Router.SERVER_SIDE), Router.bytes(Router.BACKEND_MAC));
            Row row = turns(
                    source,
                    "to the client, " + flows + (flows == 1 ? " flow" : " flows"),
                    List.of(DROP, REDIRECT, PROTOTYPE, WEIR),
                    flows,
                    frame,
                    false);
            return row.with(
                    Goal.atLeast("to the client / to the backend", row.median(WEIR) / forward.median(WEIR), 0.95));
        }

        private Row turns(
                FrameSource source, String name, List<String> contenders, int flows, Frame frame, boolean toBackend)
                throws Exception {
            Map<String, double[]> rates = new LinkedHashMap<>();
            contenders.forEach(contender -> rates.put(contender, new double[effort.trafficRounds()]));
            for (int round = 0; round < effort.trafficRounds(); round++) {
                for (String contender : contenders) {
                    rates.get(contender)[round] = turn(source, contender, flows, frame, toBackend, round == 0);
                }
            }
            Map<String, Samples> values = new LinkedHashMap<>();
            rates.forEach((contender, samples) -> values.put(contender, new Samples(samples)));
            return Row.of(name, "million packets a second", values).noting(source.way());
        }

        private double turn(
                FrameSource source, String contender, int flows, Frame frame, boolean toBackend, boolean first)
                throws Exception {
            String in = toBackend ? Router.CLIENT_SIDE : Router.SERVER_SIDE;
            generator.redirectTo(Router.index(toBackend ? Router.SERVER_SIDE : Router.CLIENT_SIDE));
            List<BpfLink> links = new ArrayList<>();
            switch (contender) {
                case DROP -> links.add(generator.attach("sink", in));
                case REDIRECT -> links.add(generator.attach("redirect", in));
                case PROTOTYPE, WEIR ->
                    links.add(BpfLink.xdp(programs.get(contender), Router.index(in), Xdp.Mode.NATIVE));
                default -> {}
            }
            try {
                String role = toBackend ? Router.CLIENT : Router.BACKEND;
                return router.inside(role, () -> {
                    core.pin();
                    int out = Router.index(toBackend ? Router.CLIENT_END : Router.BACKEND_END);
                    if (first && contender.equals(NFTABLES)) {
                        // Send one packet per flow first, so that creating conntrack entries is not measured.
                        generator.prepare(Addresses.V4, frame, Driver.Pick.SEQUENCE, flows, out);
                        generator.send(source, core, 10, flows);
                    }
                    generator.prepare(
                            Addresses.V4, frame, flows == 1 ? Driver.Pick.SAME : Driver.Pick.RANDOM, flows, out);
                    generator.send(source, core, WARM_SECONDS);
                    return generator
                                    .send(source, core, effort.trafficMillis() / 1e3)
                                    .sunkPerSecond()
                            / 1e6;
                });
            } finally {
                links.forEach(BpfLink::close);
            }
        }

        private BpfLink attach(String role, String program, String interfaceName) throws Exception {
            return router.inside(role, () -> generator.attach(program, interfaceName));
        }
    }
}
