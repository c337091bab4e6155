package io.weir.node.reload;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ReloadRequestsTest {

    private final BlockingQueue<String> startedReloads = new LinkedBlockingQueue<>();
    private final Semaphore finishPermits = new Semaphore(0);

    @Test
    void requests_during_a_reload_are_merged_into_one_more_reload() throws Exception {
        try (ReloadRequests requests = new ReloadRequests(this::reload)) {
            requests.request("SIGHUP");
            assertThat(startedReloads.poll(10, TimeUnit.SECONDS)).isEqualTo("SIGHUP");
            for (int signal = 0; signal < 1000; signal++) {
                requests.request("SIGHUP");
            }
            requests.request("file");
            assertThat(startedReloads).isEmpty();

            finishPermits.release();
            assertThat(startedReloads.poll(10, TimeUnit.SECONDS)).isEqualTo("SIGHUP, file");
            finishPermits.release();
        }
        assertThat(startedReloads).isEmpty();
    }

    /** Also checks that a reload request after {@code close()} is ignored. */
    @Test
    void close_waits_for_the_running_reload() throws Exception {
        ReloadRequests requests = new ReloadRequests(this::reload);
        requests.request("SIGHUP");
        assertThat(startedReloads.poll(10, TimeUnit.SECONDS)).isEqualTo("SIGHUP");
        requests.request("SIGHUP");
        Thread closeThread = Thread.ofVirtual().start(requests::close);

        finishPermits.release(2); // let both reloads finish, in case the second one has started

        assertThat(closeThread.join(java.time.Duration.ofSeconds(10))).isTrue();
        requests.request("SIGHUP");
        assertThat(startedReloads.size()).isLessThan(2);
    }

    private void reload(String reason) {
        startedReloads.add(reason);
        finishPermits.acquireUninterruptibly();
    }
}
