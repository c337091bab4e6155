// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.HealthCheck;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/** One kind of health check. */
sealed interface Check
        permits NoCheck,
                StreamCheck,
                HttpCheck,
                UdpCheck,
                DnsCheck,
                MysqlCheck,
                PostgresCheck,
                RedisCheck,
                SmtpCheck,
                PingCheck,
                CommandCheck {

    /** @throws IOException if the target does not answer, or not as it should */
    CheckResult run(Probe probe, CheckConnection connection) throws IOException;

    /** @param commands see {@link io.weir.model.Settings#commands} */
    static Check of(HealthCheck.Type type, Supplier<Map<String, List<String>>> commands, ProcessReaper reaper) {
        return switch (type) {
            case NONE -> new NoCheck();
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
