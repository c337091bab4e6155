// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.weir.lab.Await;
import java.io.IOException;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

class FirstRequestLockTest {

    private final FirstRequestLock lock = new FirstRequestLock();
    private final FutureTask<Boolean> secondRequest = new FutureTask<>(() -> {
        lock.doFilter(null, null, (_, _) -> lock.markInitialized());
        return true;
    });

    @Test
    void other_requests_wait_only_until_the_first_request_has_initialized_the_server() throws Exception {
        lock.doFilter(null, null, (_, _) -> {
            Thread thread = Thread.ofPlatform().daemon().start(secondRequest);
            Await.until("the second request waits", () -> thread.getState() == Thread.State.WAITING);
            assertThat(secondRequest).isNotDone();

            lock.markInitialized();
            Await.until("the second request has finished", secondRequest::isDone);
        });
        assertThat(secondRequest.get()).isTrue();
    }

    @Test
    void a_failed_first_request_releases_the_lock() throws Exception {
        assertThatIOException()
                .isThrownBy(() -> lock.doFilter(null, null, (_, _) -> {
                    throw new IOException("the client has disconnected");
                }));

        Thread.ofPlatform().daemon().start(secondRequest);
        Await.until("the second request has finished", secondRequest::isDone);
        assertThat(secondRequest.get()).isTrue();
    }
}
