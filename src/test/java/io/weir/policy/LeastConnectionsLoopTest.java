package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.weir.model.Endpoint;
import io.weir.policy.LeastConnections.Load;
import io.weir.testing.Seed;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.DoubleStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that the least-connections algorithm is stable, by running it repeatedly against simulated targets. */
class LeastConnectionsLoopTest {

    private static final double ARRIVALS = 2000;

    /** Each simulation starts fully unbalanced, with all connections on the first target. */
    @ParameterizedTest(name = "connections that live {0} updates, weights {1}, weighted {2}")
    @CsvSource({
        "0.05, 1 1, true",
        "0.5, 1 1, true",
        "1, 1 1, true",
        "4, 1 1, true",
        "10, 1 1, true",
        "100, 1 1, true",
        "1, 70 20 10, true",
        "4, 70 20 10, true",
        "30, 70 20 10, true",
        "4, 70 20 10, false",
        "4, 1 1 1 1 1 1 1 1 1 1, true",
    })
    void the_distribution_of_connections_converges_to_the_weights_without_oscillating(
            double lifetime, String weightsText, boolean weighted) {
        double[] weights = Arrays.stream(weightsText.split(" "))
                .mapToDouble(Double::parseDouble)
                .toArray();
        Simulation simulation = new Simulation(weights, weighted);
        simulation.counts[0] = ARRIVALS * Math.max(1, lifetime);
        List<Double> deviations = new ArrayList<>();
        for (int update = 0; update < 60 + 20 * lifetime; update++) {
            simulation.update(new SteadyTraffic(
                    DoubleStream.generate(() -> lifetime).limit(weights.length).toArray()));
            double share = simulation.relativeLoad(0) * simulation.idealShare(0);
            deviations.add(Math.log(share / (1 - share))
                    - Math.log(simulation.idealShare(0) / (1 - simulation.idealShare(0))));
        }

        assertThat(deviations.getLast()).isCloseTo(0, within(0.1));
        List<Double> peaks = swingPeaks(deviations);
        for (int i = 1; i < peaks.size(); i++) {
            assertThat(peaks.get(i)).as("%s", peaks).isLessThan(peaks.get(i - 1) / 2);
        }
    }

    /** Returns the amplitude of each half-cycle of an oscillation. Values within 0.1 of zero count as noise. */
    private static List<Double> swingPeaks(List<Double> deviations) {
        List<Double> peaks = new ArrayList<>();
        // At first one target has all the connections, so the load ratio is infinite. Use 1000 to 1 instead.
        double peak = Math.log(1000);
        boolean above = true;
        for (double deviation : deviations) {
            if (Math.abs(deviation) > 0.1 && deviation > 0 != above) {
                peaks.add(peak);
                peak = 0;
                above = !above;
            }
            peak = Math.max(peak, Math.abs(deviation));
        }
        peaks.add(peak);
        return peaks;
    }

    @Test
    void least_connections_partly_compensates_for_long_lived_connections() {
        // Connections last 8 times as long on the first target as on the second. With round robin, the ratio of open
        // connections would be 8:1. The weights correct this only partly, and are designed to settle at 2:1.
        Simulation simulation = new Simulation(new double[] {1, 1}, true);
        for (int update = 0; update < 400; update++) {
            simulation.update(new SteadyTraffic(8, 1));
        }
        assertThat(simulation.counts[0] / simulation.counts[1]).isCloseTo(2, within(0.1));
    }

    @Test
    void least_connections_stays_balanced_when_connections_open_and_close_at_random() {
        Seed.runCases(30, random -> {
            double[] weights = random.doubles(2 + random.nextInt(5), 1, 10).toArray();
            double lifetime = 0.5 + 20 * random.nextDouble();
            Simulation simulation = new Simulation(weights, random.nextBoolean());
            for (int update = 0; update < 100 + 10 * lifetime; update++) {
                simulation.update(new RandomTraffic(random, lifetime));
                if (update > 50 + 10 * lifetime) {
                    for (int i = 0; i < weights.length; i++) {
                        double deviation = 1 / Math.sqrt(simulation.counts[i]);
                        assertThat(simulation.relativeLoad(i))
                                .as("target %s of %s, lifetime %s", i, Arrays.toString(weights), lifetime)
                                .isCloseTo(1, within(0.08 + 5 * deviation));
                    }
                }
            }
        });
    }

    /** Simulates how a target's number of connections changes between two runs of the balancing algorithm. */
    private interface TrafficModel {
        double nextCount(int target, double count, double arrivals);
    }

    /** A model in which connections open and close at steady rates, so any oscillation is caused by the algorithm. */
    private record SteadyTraffic(double... lifetimes) implements TrafficModel {
        @Override
        public double nextCount(int target, double count, double arrivals) {
            double survivalRate = Math.exp(-1 / lifetimes[target]);
            return count * survivalRate + arrivals * lifetimes[target] * (1 - survivalRate);
        }
    }

    private record RandomTraffic(Random random, double lifetime) implements TrafficModel {
        @Override
        public double nextCount(int target, double count, double arrivals) {
            double survivalRate = Math.exp(-1 / lifetime);
            double survivors =
                    count * survivalRate + Math.sqrt(count * survivalRate * (1 - survivalRate)) * random.nextGaussian();
            double newConnections = arrivals + Math.sqrt(arrivals) * random.nextGaussian();
            return Math.max(0, Math.rint(survivors)) + Math.max(0, Math.rint(newConnections));
        }
    }

    private static final class Simulation {
        private final double[] weights;
        private final boolean weighted;
        private final double[] counts;
        private LeastConnections algorithm = LeastConnections.START;

        Simulation(double[] weights, boolean weighted) {
            this.weights = weights;
            this.weighted = weighted;
            this.counts = new double[weights.length];
        }

        void update(TrafficModel model) {
            Map<Endpoint, Load> loads = new LinkedHashMap<>();
            for (int i = 0; i < weights.length; i++) {
                loads.put(LeastConnectionsTest.endpoint(i), new Load(weights[i], Math.round(counts[i])));
            }
            algorithm = algorithm.after(loads, weighted);
            double[] shares = LeastConnectionsTest.shares(algorithm, loads, weighted);
            for (int i = 0; i < counts.length; i++) {
                counts[i] = model.nextCount(i, counts[i], ARRIVALS * shares[i]);
            }
        }

        /** The share of all connections that the target should have. */
        double idealShare(int target) {
            return weighted ? weights[target] / Arrays.stream(weights).sum() : 1.0 / weights.length;
        }

        /** Returns the target's actual share of connections divided by its ideal share. */
        double relativeLoad(int target) {
            return counts[target] / Arrays.stream(counts).sum() / idealShare(target);
        }
    }
}
