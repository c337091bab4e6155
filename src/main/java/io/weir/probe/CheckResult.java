package io.weir.probe;

import java.time.Duration;

public sealed interface CheckResult {

    String message();

    /** {@code latency} is the time that the check took to connect or, for HTTP, to receive the response header. */
    record Passed(Duration latency, String message) implements CheckResult {}

    /** {@code latency} is the time until the failure was detected. */
    record Failed(CheckError error, Duration latency, String message) implements CheckResult {}

    /**
     * This host could not run the check, for example because it is out of descriptors, memory or local ports. The
     * result does not affect the target's health.
     */
    record NotMade(String message) implements CheckResult {}
}
