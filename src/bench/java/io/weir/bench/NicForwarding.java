package io.weir.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Measures forwarding with a real NIC driver in an emulated machine. Weir's native XDP and TC modes are compared with
 * nftables, IPVS and plain routing. Direct server return is compared with IPVS's direct routing.
 */
final class NicForwarding implements Part {

    private static final String NATIVE = "native";
    private static final String NFTABLES = "nftables";

    /** Maps each load balancer's name to its samples. The report's columns follow the order of the keys. */
    private final Map<String, List<double[]>> results = new LinkedHashMap<>();

    @Override
    public String name() {
        return "cards";
    }

    @Override
    public String description() {
        return "Small UDP packets of 1,000 established flows from one virtio_net NIC to another, more than one emulated processor"
                + " of a Debian kernel can forward. Emulated time counts instructions, so only ratios are meaningful.";
    }

    @Override
    public boolean isOptIn() {
        return true;
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws IOException, InterruptedException {
        measure(effort.trafficRounds());
        if (!results.containsKey(NATIVE) || !results.containsKey(NFTABLES)) {
            throw new IllegalStateException("the lab measured nothing");
        }
        Row rate = row("packets carried", "pps", 0);
        rows.accept(rate.withGoal(Goal.atLeast("weir native / nftables", rate.ratio(NATIVE, NFTABLES), 1))
                .withGoal(Goal.atLeast("weir dsr / ipvs", rate.ratio("dsr", "ipvs"), 1.5)));
        Row cost = row("processor time", "ns a packet", 1);
        rows.accept(cost.withGoal(Goal.atMost("weir native / nftables", cost.ratio(NATIVE, NFTABLES), 1)));
    }

    /**
     * Runs cards.sh and parses its output. Each line has the name of a load balancer, its packets per second, and its
     * nanoseconds per packet.
     */
    private void measure(int rounds) throws IOException, InterruptedException {
        Path script = Path.of(System.getProperty("weir.root", "."), "src", "test", "kernels", "cards.sh");
        ProcessBuilder lab = new ProcessBuilder("bash", script.toString(), "--rates");
        lab.environment().put("ROUNDS", "" + rounds);
        Process process = lab.redirectError(ProcessBuilder.Redirect.INHERIT).start();
        process.getOutputStream().close();
        try (var lines = process.inputReader()) {
            lines.lines().map(line -> line.split("\t")).forEach(this::addSample);
        }
        int status = process.waitFor();
        if (status != 0) {
            throw new IllegalStateException(script + " --rates ended with status " + status);
        }
    }

    private void addSample(String... cells) {
        double[] values = {Double.parseDouble(cells[1]), Double.parseDouble(cells[2])};
        results.computeIfAbsent(cells[0], _ -> new ArrayList<>()).add(values);
    }

    private Row row(String name, String unit, int cell) {
        Map<String, Samples> values = new LinkedHashMap<>();
        results.forEach((contender, samples) -> values.put(
                contender,
                new Samples(samples.stream().mapToDouble(sample -> sample[cell]).toArray())));
        return Row.of(name, unit, values);
    }
}
