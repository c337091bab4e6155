package io.weir.bench;

/**
 * The duration and number of repetitions of the benchmarks.
 *
 * @param rounds the number of short measurements of each load balancer
 * @param burstMillis the duration of one short measurement
 * @param trafficRounds the number of measurements with generated traffic
 * @param trafficMillis the duration of one measurement with generated traffic
 * @param loadSeconds the duration of one measurement with real clients
 * @param bulkRounds the number of throughput measurements with a single TCP stream
 */
record Effort(int rounds, int burstMillis, int trafficRounds, int trafficMillis, int loadSeconds, int bulkRounds) {

    static final Effort SHORT = new Effort(11, 25, 5, 150, 1, 3);
    static final Effort LONG = new Effort(31, 50, 11, 1000, 3, 7);

    Effort withMoreRounds(int factor) {
        return new Effort(factor * rounds, burstMillis, trafficRounds, trafficMillis, loadSeconds, bulkRounds);
    }
}
