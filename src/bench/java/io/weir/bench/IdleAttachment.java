// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.Xdp;

/**
 * Attaches an XDP program to an interface without traffic, so that BPF_PROG_TEST_RUN does not sleep.
 *
 * <p>The kernel adds an unattached program to its XDP dispatcher for each test run, and then waits for an RCU grace
 * period. A virtual CPU can lose its caches during that sleep, which doubles the measured time of a handshake.
 */
final class IdleAttachment implements AutoCloseable {

    private final Router router;
    private final BpfLink link;

    IdleAttachment(BpfProgram program) {
        this.router = new Router("idle" + program.info().id());
        try {
            router.shell(Router.CLIENT, "ip link add idle0 type veth peer name idle1");
            this.link =
                    router.callIn(Router.CLIENT, () -> BpfLink.xdp(program, Router.ifindex("idle0"), Xdp.Mode.NATIVE));
        } catch (Exception e) {
            router.close();
            throw new IllegalStateException("cannot attach the packet generator to an idle interface", e);
        }
    }

    @Override
    public void close() {
        link.close();
        router.close();
    }
}
