// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import java.io.IOException;
import java.net.InetAddress;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/**
 * The check {@code :type :ping}. The JDK sends an ICMP echo request if the process has CAP_NET_RAW, and otherwise
 * connects to TCP port 7.
 */
record PingCheck() implements Check {

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        InetAddress address = CheckConnection.address(probe.target()).getAddress();
        FutureTask<Boolean> ping = new FutureTask<>(
                () -> address.isReachable((int) probe.check().timeout().toMillis()));
        // Use a platform thread, because the native call would block a virtual thread's carrier thread.
        Thread.ofPlatform().name("weir-ping").daemon().start(ping);
        try {
            return ping.get()
                    ? connection.passed("answers ping")
                    : new CheckResult.Failed(
                            CheckError.TIMEOUT,
                            connection.elapsed(),
                            "no answer to ping within "
                                    + probe.check().timeout().toMillis() + " ms");
        } catch (ExecutionException failed) {
            throw new IOException(String.valueOf(failed.getCause()), failed);
        } catch (InterruptedException stopping) {
            Thread.currentThread().interrupt();
            return CANCELLED;
        }
    }
}
