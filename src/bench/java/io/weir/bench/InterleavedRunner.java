package io.weir.bench;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.TreeMap;

/**
 * Measures several BPF programs over many rounds, running each program once per round. The time of an empty program is
 * subtracted from each result, to remove the overhead of the benchmark itself.
 */
final class InterleavedRunner {

    private static final int CALIBRATION_PACKETS = 20_000;
    private static final int WARM_UP_PACKETS = 100_000;
    private static final int MAX_PACKETS = 2_000_000;

    private final Driver driver;
    private final Effort effort;

    /**
     * Describes how to measure one BPF program.
     *
     * @param setup an untimed setup step that runs before each burst of packets
     * @param packets the number of packets per burst, or 0 to derive it from the desired duration of a burst
     */
    record Variant(Driver.Plan plan, int program, Runnable setup, int packets) {}

    InterleavedRunner(Driver driver, Effort effort) {
        this.driver = driver;
        this.effort = effort;
    }

    /**
     * Measures all programs and returns one report row. Every program must return the XDP action {@code
     * expectedAction}.
     */
    Row measure(String name, Map<String, Variant> contenders, int expectedAction) {
        Map<String, Variant> ordered = new TreeMap<>(contenders);
        Map<String, double[]> nanos = new LinkedHashMap<>();
        Map<String, Integer> packets = new LinkedHashMap<>();
        ordered.forEach((contender, variant) -> {
            nanos.put(contender, new double[effort.rounds()]);
            packets.put(contender, variant.packets() > 0 ? variant.packets() : calibrate(variant, expectedAction));
        });
        for (int round = 0; round < effort.rounds(); round++) {
            for (Map.Entry<String, Variant> entry : ordered.entrySet()) {
                driver.selectCopy(entry.getValue().program(), round);
                nanos.get(entry.getKey())[round] = burst(entry.getValue(), packets.get(entry.getKey()), expectedAction);
            }
        }
        Map<String, Samples> values = new LinkedHashMap<>();
        nanos.forEach((contender, samples) -> values.put(contender, new Samples(samples)));
        return Row.of(name, "ns a packet", values);
    }

    private int calibrate(Variant variant, int expectedAction) {
        double nanos = Math.max(1, driver.run(variant.plan(), variant.program(), CALIBRATION_PACKETS, expectedAction));
        return (int) Math.clamp(effort.burstMillis() * 1e6 / nanos, CALIBRATION_PACKETS, MAX_PACKETS);
    }

    private double burst(Variant variant, int packets, int expectedAction) {
        variant.setup().run();
        double overheadNanos = driver.run(variant.plan(), Driver.EMPTY_PROGRAM, packets, expectedAction);
        if (variant.packets() == 0) {
            int warmUpPackets =
                    (int) Math.min(WARM_UP_PACKETS, Math.max(variant.plan().flows(), CALIBRATION_PACKETS));
            driver.run(variant.plan(), variant.program(), warmUpPackets, expectedAction);
        }
        return driver.run(variant.plan(), variant.program(), packets, expectedAction) - overheadNanos;
    }
}
