// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import java.io.IOException;
import java.net.InetAddress;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/** The check {@code :type :ping}. With CAP_NET_RAW the JDK sends an ICMP echo; otherwise it connects to TCP port 7. */
record PingCheck() implements Check {

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        InetAddress address = CheckConnection.address(probe.target()).getAddress();
        long timeoutMs = probe.check().timeout().toMillis();
        FutureTask<Boolean> ping = new FutureTask<>(() -> address.isReachable((int) timeoutMs));
        // Use a platform thread, because the native call would block a virtual thread's carrier thread.
        Thread.ofPlatform().name("weir-ping").daemon().start(ping);
        try {
            return ping.get()
                    ? connection.passed("answers ping")
                    : connection.failed(CheckError.TIMEOUT, "no answer to ping within " + timeoutMs + " ms");
        } catch (ExecutionException e) {
            throw new IOException(String.valueOf(e.getCause()), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return CANCELLED;
        }
    }
}
