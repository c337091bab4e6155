// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.HealthCheck;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/** One type of health check. A new type needs a constant in {@link HealthCheck.Type} and a case in {@link #of}. */
interface Check {

    CheckResult CANCELLED = new CheckResult.NotMade("health checks have been stopped");

    /** @throws IOException if the target does not answer, or answers incorrectly */
    CheckResult run(Probe probe, CheckConnection connection) throws IOException;

    /** @param commands supplies the {@code :commands} setting, which maps names to command lines */
    static Check of(HealthCheck.Type type, Supplier<Map<String, List<String>>> commands, ProcessReaper reaper) {
        return switch (type) {
            case NONE -> (_, _) -> new CheckResult.Passed(Duration.ZERO, "not checked");
            case TCP, TLS -> new StreamCheck();
            case HTTP, HTTPS -> new HttpCheck();
            case UDP -> new UdpCheck();
            case DNS -> new DnsCheck();
            case MYSQL -> new MysqlCheck();
            case POSTGRES -> new PostgresCheck();
            case REDIS -> new RedisCheck();
            case SMTP -> new SmtpCheck();
            case PING -> new PingCheck();
            case COMMAND -> new CommandCheck(commands.get(), reaper);
        };
    }
}
