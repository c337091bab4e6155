// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.server;

import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import java.io.IOException;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Makes other requests wait until the first request has initialized Javalin. Javalin 7.3 initializes its servlet lazily
 * and without a lock, so a concurrent request could get an empty 500 response.
 */
final class FirstRequestLock implements Filter {

    private final ReentrantLock lock = new ReentrantLock();
    private volatile boolean isInitialized;

    @Override
    public void doFilter(ServletRequest request, ServletResponse response, FilterChain chain)
            throws IOException, ServletException {
        if (!isInitialized) {
            lock.lock();
        }
        try {
            chain.doFilter(request, response);
        } finally {
            unlock();
        }
    }

    /** Releases the waiting requests. Call this first in the handler, so that a slow request does not block them. */
    void markInitialized() {
        isInitialized = true;
        unlock();
    }

    private void unlock() {
        if (lock.isHeldByCurrentThread()) {
            lock.unlock();
        }
    }
}
